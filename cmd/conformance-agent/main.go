// Command conformance-agent is the standalone agent that runs in the pods of traffic checks. The conformance binary
// embeds it, and can also act as the agent itself, with `conformance agent`.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/service-conformance/conformance/internal/tier/agent"
)

// The exit codes that conformance uses for a usage error and for a harness failure.
const (
	exitUsage   = 64
	exitHarness = 70
)

func main() { os.Exit(run()) }

func run() int {
	config, err := agent.ParseConfig(os.Getenv(agent.ConfigVariable))
	if err != nil {
		fmt.Fprintf(os.Stderr, "conformance-agent: environment variable %s: %v\n", agent.ConfigVariable, err)
		return exitUsage
	}
	fmt.Printf("agent of pod %s: %d ports, commanded on port %d\n", config.Pod, len(config.Ports), config.Control)
	runtime.GOMAXPROCS(agent.Threads)
	signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP) // after SIGTERM, a test pod keeps serving until it is killed
	if err := agent.Run(context.Background(), config); err != nil {
		fmt.Fprintf(os.Stderr, "conformance-agent: agent of pod %s: %v\n", config.Pod, err)
		return exitHarness
	}
	return 0
}

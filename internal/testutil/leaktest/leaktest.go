// Package leaktest fails the tests of a package that leave goroutines behind.
package leaktest

import (
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/gleak"
)

// gracePeriod is how long goroutines may take to end once all tests are over.
const gracePeriod = 10 * time.Second

// Run runs a package's tests from its TestMain, and returns the exit code. Even if all tests pass, it fails if goroutines that they started remain
// ten seconds later, and prints those to standard error. It first closes the default HTTP client's idle connections. allowlist holds the full
// names of functions whose goroutines may keep running.
func Run(m interface{ Run() int }, allowlist ...string) int { return run(m, gracePeriod, allowlist) }

func run(m interface{ Run() int }, gracePeriod time.Duration, allowlist []string) int {
	before := gleak.Goroutines()
	code := m.Run()
	if code != 0 {
		return code
	}
	http.DefaultClient.CloseIdleConnections()
	known := []any{before}
	for _, function := range allowlist {
		known = append(known, gleak.IgnoringTopFunction(function))
	}
	g := gomega.NewGomega(func(message string, _ ...int) {
		fmt.Fprintln(os.Stderr, "goroutines are left:", message)
		code = 1
	})
	g.Eventually(gleak.Goroutines).WithTimeout(gracePeriod).WithPolling(20 * time.Millisecond).ShouldNot(gleak.HaveLeaked(known...))
	return code
}

// Package containerengine selects the container engine for kind clusters, as the kind command does, and queries it.
package containerengine

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// Variable is the environment variable that selects an engine. The kind command reads it, but the kind library does not.
const Variable = "KIND_EXPERIMENTAL_PROVIDER"

// Engine is the command name of a container engine, such as "docker".
type Engine string

// Any Engine other than Docker and Podman is a variant of nerdctl.
const (
	Docker Engine = "docker"
	Podman Engine = "podman"
)

// detectionOrder lists the engines in the order in which kind looks for them.
var detectionOrder = []Engine{Docker, "nerdctl", "finch", Podman}

// Detect returns the engine that Variable names, or else the first one that is installed.
func Detect() (Engine, error) {
	if e := Engine(os.Getenv(Variable)); e != "" {
		if !slices.Contains(detectionOrder, e) && e != "nerdctl.lima" {
			return "", fmt.Errorf("%s=%q is not supported: set it to docker, podman, nerdctl, finch or nerdctl.lima, or unset it", Variable, e)
		}
		if _, err := exec.LookPath(string(e)); err != nil {
			return "", fmt.Errorf("%s selects %s, which is not in PATH: install it, or unset the variable", Variable, e)
		}
		return e, nil
	}
	for _, e := range detectionOrder {
		// The output matters: "docker" may be a wrapper around Podman.
		if version, err := e.Run(context.Background(), "-v"); err == nil && strings.HasPrefix(strings.ToLower(version), string(e)+" version") {
			return e, nil
		}
	}
	return "", errors.New("tier kind needs a Docker engine (or Podman or nerdctl), but none is installed: install one, or test an existing cluster with --tier cluster")
}

// Command returns an exec.Cmd that runs the engine with args. The caller starts it.
func (e Engine) Command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, string(e), args...)
	cmd.WaitDelay = 5 * time.Second // a child process, such as ssh, may keep the pipes open
	return cmd
}

// Run runs the engine with args, and returns its trimmed standard output.
func (e Engine) Run(ctx context.Context, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := e.Command(ctx, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", e, args[0], cmp.Or(ctx.Err(), err), strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSpace(string(out)), nil
}

// Info describes the machine that runs the containers, which may be a virtual or remote one. Fields that the engine does not report are zero.
type Info struct {
	Version  string // engine version
	OS, Arch string // as in GOOS and GOARCH
	Kernel   string // kernel release, as from uname -r
	Memory   int64  // total, in bytes
	CPUs     int
	Rootless bool
	NFTables bool // Docker uses its nftables firewall backend
	CgroupV1 bool
	Desktop  bool // the engine is Docker Desktop
	// HasControllers says that the engine may use the cpu, memory and pids cgroup controllers, by the same test as kind.
	HasControllers bool
	LogDriver      string // of Podman only
}

// Info queries the engine. It fails if the engine is not running.
func (e Engine) Info(ctx context.Context) (Info, error) {
	out, err := e.Run(ctx, "info", "--format", "{{json .}}")
	if err != nil {
		return Info{}, err
	}
	var raw struct {
		// Docker and nerdctl report the fields below.
		ServerVersion, OSType, OperatingSystem, Architecture, KernelVersion, CgroupVersion string
		MemTotal                                                                           int64
		NCPU                                                                               int
		FirewallBackend                                                                    struct{ Driver string }
		SecurityOptions, ServerErrors                                                      []string
		CgroupDriver                                                                       string
		CPUShares, MemoryLimit, PidsLimit                                                  bool
		// Podman reports the fields below.
		Version struct{ Version string }
		Host    struct {
			OS, Arch, Kernel, CgroupVersion string
			LogDriver                       string
			CgroupControllers               []string
			MemTotal                        int64
			CPUs                            int
			Security                        struct{ Rootless bool }
		}
	}
	if err := json.Unmarshal([]byte(out), &raw); err != nil {
		return Info{}, fmt.Errorf("parse the output of %s info: %w", e, err)
	}
	if len(raw.ServerErrors) > 0 { // some Docker clients exit 0 even if they cannot reach the server
		return Info{}, fmt.Errorf("%s info: %s", e, strings.Join(raw.ServerErrors, "; "))
	}
	hasControllers := raw.CgroupDriver != "none" && raw.CPUShares && raw.MemoryLimit && raw.PidsLimit
	if has := raw.Host.CgroupControllers; e == Podman { // Podman 3 may not list its controllers
		hasControllers = strings.HasPrefix(raw.Version.Version, "3.") || slices.Contains(has, "cpu") && slices.Contains(has, "memory") && slices.Contains(has, "pids")
	}
	return Info{
		Version:  cmp.Or(raw.ServerVersion, raw.Version.Version),
		OS:       cmp.Or(raw.OSType, raw.Host.OS),
		Arch:     strings.NewReplacer("x86_64", "amd64", "aarch64", "arm64").Replace(cmp.Or(raw.Architecture, raw.Host.Arch)),
		Kernel:   cmp.Or(raw.KernelVersion, raw.Host.Kernel),
		Memory:   cmp.Or(raw.MemTotal, raw.Host.MemTotal),
		CPUs:     cmp.Or(raw.NCPU, raw.Host.CPUs),
		Rootless: raw.Host.Security.Rootless || slices.Contains(raw.SecurityOptions, "name=rootless"),
		NFTables: strings.HasPrefix(raw.FirewallBackend.Driver, "nftables"),
		CgroupV1: raw.CgroupVersion == "1" || raw.Host.CgroupVersion == "v1",
		Desktop:  strings.Contains(raw.OperatingSystem, "Docker Desktop"),

		HasControllers: hasControllers,
		LogDriver:      raw.Host.LogDriver,
	}, nil
}

// SharesKernel reports whether the containers run on the same kernel release as this process, so that /proc describes their kernel.
func (i *Info) SharesKernel() bool {
	release, err := os.ReadFile("/proc/sys/kernel/osrelease")
	return err == nil && strings.TrimSpace(string(release)) == i.Kernel
}

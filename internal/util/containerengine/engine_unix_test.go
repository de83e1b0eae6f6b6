//go:build unix

package containerengine

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// installFakeCommands sets PATH to a directory of fake commands. outputs maps the name of each command to the text that it prints.
func installFakeCommands(t *testing.T, outputs map[string]string) {
	t.Helper()
	dir := t.TempDir()
	for name, out := range outputs {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho '"+out+"'\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir)
}

func TestDetect(t *testing.T) {
	for _, c := range []struct{ docker, variable, want, wantErr string }{
		{"Docker version 28", "", "docker", ""},
		{"Docker version 28", "podman", "podman", ""},
		{"podman version 5", "", "podman", ""},
		{"Docker version 28", "finch", "", "not in PATH"},
		{"Docker version 28", "lxc", "", "not supported"},
	} {
		installFakeCommands(t, map[string]string{"docker": c.docker, "podman": "podman version 5"})
		t.Setenv(Variable, c.variable)
		if got, err := Detect(); string(got) != c.want || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestWhichEnginesHaveTheCgroupControllers(t *testing.T) {
	for _, c := range []struct {
		engine Engine
		info   string
		want   bool
	}{
		{Docker, `{"CgroupDriver":"systemd","CPUShares":true,"MemoryLimit":true,"PidsLimit":true}`, true},
		{Docker, `{"CgroupDriver":"systemd","CPUShares":false,"MemoryLimit":true,"PidsLimit":true}`, false},
		{Docker, `{"CgroupDriver":"none","CPUShares":true,"MemoryLimit":true,"PidsLimit":true}`, false},
		{Podman, `{"version":{"Version":"5.4.0"},"host":{"cgroupControllers":["cpu","memory","pids"]}}`, true},
		{Podman, `{"version":{"Version":"5.4.0"},"host":{"cgroupControllers":["memory","pids"]}}`, false},
		{Podman, `{"version":{"Version":"3.0.1"}}`, true},
	} {
		installFakeCommands(t, map[string]string{string(c.engine): c.info})
		if got, err := c.engine.Info(t.Context()); err != nil || got.HasControllers != c.want {
			t.Errorf("%s: got %+v, %v", c.info, got, err)
		}
	}
}

func TestInfo(t *testing.T) {
	installFakeCommands(t, map[string]string{
		"docker":  `{"ServerVersion":"5","OSType":"linux","Architecture":"aarch64","KernelVersion":"6.1","MemTotal":7,"NCPU":3,"SecurityOptions":["name=rootless"],"CgroupVersion":"1"}`,
		"podman":  `{"version":{"Version":"5"},"host":{"os":"linux","arch":"arm64","kernel":"6.1","memTotal":7,"cpus":3,"security":{"rootless":true},"cgroupVersion":"v1"}}`,
		"stopped": `{"ServerErrors":["cannot connect"]}`,
	})
	want := Info{Version: "5", OS: "linux", Arch: "arm64", Kernel: "6.1", Memory: 7, CPUs: 3, Rootless: true, CgroupV1: true}
	for _, e := range []Engine{Docker, Podman} {
		if got, err := e.Info(t.Context()); err != nil || got != want {
			t.Errorf("%s: got %+v, %v", e, got, err)
		}
	}
	if _, err := Engine("stopped").Info(t.Context()); err == nil || !strings.Contains(err.Error(), "cannot connect") {
		t.Errorf("stopped engine: got %v", err)
	}
}

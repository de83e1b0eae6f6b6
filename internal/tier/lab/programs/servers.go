package programs

import (
	"context"
	"fmt"

	"github.com/service-conformance/conformance/internal/tier/lab/process"
)

// ServerOptions replace or reconfigure the lab's etcd and API server. Commands are run by a shell.
type ServerOptions struct {
	// EtcdCommand, if set, runs instead of etcd. {endpoint} is replaced with the URL to listen on, a Unix socket or HTTP on loopback, and
	// {data} with an empty data directory.
	EtcdCommand string
	// APIServerCommand, if set, runs instead of kube-apiserver, with kube-apiserver's flags appended. It must answer --version as
	// kube-apiserver does.
	APIServerCommand string
	// APIServerFlags are given to every API server after those of the lab.
	APIServerFlags []string
}

// Replaced reports whether the API server differs from the one that the lab would run.
func (o *ServerOptions) Replaced() bool { return o.APIServerCommand != "" || len(o.APIServerFlags) > 0 }

// APIServer is the program that serves the API, and the arguments that come before those of the lab.
func (b *Binaries) APIServer() (path string, args []string) {
	if c := b.Servers.APIServerCommand; c != "" {
		return process.Shell, append(process.ShellLine(c+` "$@"`), string(APIServer))
	}
	return b.Path(APIServer), nil
}

// reportedVersion asks the API server for its version, for example "v1.37.1".
func (b *Binaries) reportedVersion(ctx context.Context) (string, error) {
	path, args := b.APIServer()
	return reportedVersion(ctx, path, args...)
}

// ServedVersion returns the version that the API server reports. It must equal want, if that is set.
func (b *Binaries) ServedVersion(ctx context.Context, want string) (v Version, err error) {
	if b.Version, err = b.reportedVersion(ctx); err != nil {
		return Version{}, err
	}
	path, _ := b.APIServer()
	if path == process.Shell {
		path = b.Servers.APIServerCommand
	}
	return releaseOf(path, b.Version, want)
}

// releaseOf parses the version that a kube-apiserver reported, and compares it with want.
func releaseOf(program, reported, want string) (Version, error) {
	v, err := versionIn(reported)
	if err != nil {
		return Version{}, fmt.Errorf("%s reports the invalid version %q: it was built without version stamps", program, reported)
	}
	if want != "" {
		w, err := ParseVersion(want)
		if err != nil {
			return Version{}, err
		}
		if w != v {
			return Version{}, fmt.Errorf("%s is Kubernetes %s, but %s was requested", program, reported, w)
		}
	}
	return v, nil
}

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
	// APIServerCommand, if set, runs instead of kube-apiserver, with kube-apiserver's flags appended. It must respond to
	// --version as kube-apiserver does.
	APIServerCommand string
	// APIServerFlags are passed to every API server, after the lab's flags.
	APIServerFlags []string
}

// Replaced reports whether the user has replaced the API server or added flags to it.
func (o *ServerOptions) Replaced() bool { return o.APIServerCommand != "" || len(o.APIServerFlags) > 0 }

// APIServer returns the API server's executable, and the arguments that must precede the lab's flags.
func (b *Binaries) APIServer() (path string, args []string) {
	if c := b.Servers.APIServerCommand; c != "" {
		return process.Shell, append(process.ShellLine(c+` "$@"`), string(APIServer))
	}
	return b.Path(APIServer), nil
}

func (b *Binaries) reportedVersion(ctx context.Context) (string, error) {
	path, args := b.APIServer()
	return reportedVersion(ctx, path, args...)
}

// ServedVersion returns the version that the API server binary reports. If wantVersion is set, a different version is an error.
func (b *Binaries) ServedVersion(ctx context.Context, wantVersion string) (v Version, err error) {
	if b.Version, err = b.reportedVersion(ctx); err != nil {
		return Version{}, err
	}
	path, _ := b.APIServer()
	if path == process.Shell {
		path = b.Servers.APIServerCommand
	}
	return checkReportedVersion(path, b.Version, wantVersion)
}

// checkReportedVersion parses the version that a kube-apiserver reported, and compares it with wantVersion.
func checkReportedVersion(program, reported, wantVersion string) (Version, error) {
	v, err := parseVendorVersion(reported)
	if err != nil {
		return Version{}, fmt.Errorf("%s reports the invalid version %q: it was built without version stamps", program, reported)
	}
	if wantVersion != "" {
		w, err := ParseVersion(wantVersion)
		if err != nil {
			return Version{}, err
		}
		if w != v {
			return Version{}, fmt.Errorf("%s is Kubernetes %s, but %s was requested", program, reported, w)
		}
	}
	return v, nil
}

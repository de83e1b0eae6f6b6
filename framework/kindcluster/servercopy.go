package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/nodebinaries"
	"github.com/service-conformance/conformance/internal/tier/nodeprocess"
)

// inspectClusterServer records the version, process snapshot and flags of the cluster's API server. The extra servers copy that server.
func (s *Servers) inspectClusterServer(ctx context.Context) (err error) {
	if s.version, err = s.originalVersion(ctx); err != nil {
		return fmt.Errorf("read the version of the cluster's API server: %w", err)
	}
	if s.apiServerSnapshot, err = s.takeSnapshot(ctx, nodebinaries.APIServer); err != nil {
		return err
	}
	if err := s.readFlags(s.apiServerSnapshot.Args); err != nil {
		return fmt.Errorf("copy the cluster's API server %s: %w", s.apiServerSnapshot.Executable, err)
	}
	return nil
}

func (s *Servers) takeSnapshot(ctx context.Context, component string) (*nodeprocess.Snapshot, error) {
	return nodeprocess.Take(ctx, s.runScript, component, snapshotDir+s.prefix+component)
}

// controllerManager returns the snapshot of the cluster's kube-controller-manager.
func (s *Servers) controllerManager(ctx context.Context) (_ *nodeprocess.Snapshot, err error) {
	s.controllersMu.Lock()
	defer s.controllersMu.Unlock()
	if s.controllerManagerSnapshot == nil {
		s.controllerManagerSnapshot, err = s.takeSnapshot(ctx, nodebinaries.ControllerManager)
	}
	return s.controllerManagerSnapshot, err
}

// originalVersion returns the version that the cluster's API server reports, which may be newer than the node
// image. If the server was built without a version, it returns the image's version.
func (s *Servers) originalVersion(ctx context.Context) (spec.Version, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	c, err := s.connect(s.prefix+"probe", apiServerPort)
	defer c.close()
	var info struct{ GitVersion, Major, Minor string }
	if err == nil {
		err = c.client.Get(ctx, "/version", &info)
	}
	if err != nil {
		return spec.Version{}, err
	}
	if version, err := spec.ParseVersion(spec.ServerVersion(info.GitVersion, info.Major, info.Minor)); err == nil {
		return version, nil
	}
	text, err := s.runScript(ctx, "cat /kind/version")
	if err != nil {
		return spec.Version{}, err
	}
	return spec.ParseVersion(strings.TrimSpace(text))
}

// argsBeforeFlags returns the arguments before the first flag.
func argsBeforeFlags(args []string) []string {
	if i := slices.IndexFunc(args, isFlag); i >= 0 {
		args = args[:i]
	}
	return slices.Clone(args)
}

func isFlag(arg string) bool { return strings.HasPrefix(arg, "-") }

// readFlags stores in s.flags the arguments that the extra servers inherit, as --name=value. It also sets s.etcdURL and s.hasServiceCIDRAPI.
func (s *Servers) readFlags(args []string) error {
	for i := 0; i < len(args); i++ {
		flag := args[i]
		if isFlag(flag) && !strings.Contains(flag, "=") && i+1 < len(args) && !isFlag(args[i+1]) {
			i++
			flag += "=" + args[i]
		}
		switch name, value, _ := strings.Cut(flag, "="); name {
		case "--etcd-servers": // etcd's address varies: it is ::1 if the primary IP family is IPv6
			s.etcdURL, _, _ = strings.Cut(value, ",")
		case "--advertise-address", "--secure-port", "--service-cluster-ip-range", "--service-node-port-range", "--etcd-prefix":
			continue
		case "--audit-log-path": // that file belongs to the cluster's own server, and our mounts are read-only
			continue
		}
		s.flags = append(s.flags, flag)
	}
	if s.etcdURL == "" { // the process may be a proxy in front of the real server, so a copy would serve the cluster's objects
		return errors.New("it has no --etcd-servers flag, so a copy cannot get its own storage; test it with --tier lab --kube-apiserver-command")
	}
	s.hasServiceCIDRAPI = s.version.Minor >= 33 && !slices.ContainsFunc(s.flags, serviceCIDRAPIOffPattern.MatchString)
	return nil
}

// serviceCIDRAPIOffPattern matches a flag that turns off the ServiceCIDR API.
var serviceCIDRAPIOffPattern = regexp.MustCompile(`^--feature-gates=.*\bMultiCIDRServiceAllocator=false|^--runtime-config=.*\bnetworking\.k8s\.io/v1(/servicecidrs|/ipaddresses)?=false`)

var customizingFlagPattern = regexp.MustCompile(`^--(feature-gates|disable-admission-plugins|admission-control-config-file|emulated-version)\b`)

// withoutSlowFeatures returns the given flags, changed to turn off features that slow down an extra server and do not affect
// Services. It returns the flags unchanged if the cluster has customized its API groups, authorization or admission.
func withoutSlowFeatures(flags []string, version spec.Version) []string {
	stock := []string{"--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction", "--runtime-config="}
	lean := slices.DeleteFunc(slices.Clone(flags), func(flag string) bool { return slices.Contains(stock, flag) })
	if len(lean) != len(flags)-len(stock) || slices.ContainsFunc(lean, customizingFlagPattern.MatchString) {
		return flags
	}
	unqueued := []string{"--enable-priority-and-fairness=false", "--max-requests-inflight=3000", "--max-mutating-requests-inflight=1000"}
	if _, newest := spec.SupportedRange(); version.Minor > newest.Minor { // a new admission plugin may wait for a disabled API group
		return slices.Concat(flags, unqueued)
	}
	return slices.Concat(lean, unqueued, apiservers.ServicesOnly(version.Minor))
}

package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodeprocess"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// inspectClusterServer records the version, process snapshot and flags of the cluster's API server. The extra servers copy that server.
func (s *Servers) inspectClusterServer(ctx context.Context) (err error) {
	if s.version, err = s.clusterServerVersion(ctx); err != nil {
		return fmt.Errorf("read the version of the cluster's API server: %w", err)
	}
	if s.apiServerSnapshot, err = s.snapshotProcess(ctx, nodebinaries.APIServer); err != nil {
		return err
	}
	if err := s.readFlags(s.apiServerSnapshot.Args); err != nil {
		return fmt.Errorf("copy the cluster's API server %s: %w", s.apiServerSnapshot.Executable, err)
	}
	return nil
}

func (s *Servers) snapshotProcess(ctx context.Context, component string) (*nodeprocess.Snapshot, error) {
	return nodeprocess.Take(ctx, s.runScript, component, snapshotDir+s.runPrefix+component)
}

func (s *Servers) snapshotControllerManager(ctx context.Context) (_ *nodeprocess.Snapshot, err error) {
	s.controllerManagerMu.Lock()
	defer s.controllerManagerMu.Unlock()
	if s.controllerManagerSnapshot == nil {
		s.controllerManagerSnapshot, err = s.snapshotProcess(ctx, nodebinaries.ControllerManager)
	}
	return s.controllerManagerSnapshot, err
}

// clusterServerVersion returns the version that the cluster's API server reports, which may be newer than the node
// image. If the server was built without a version, it returns the image's version.
func (s *Servers) clusterServerVersion(ctx context.Context) (kubeversion.Version, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeScriptTimeout)
	defer cancel()
	c, err := s.connect(s.runPrefix+"probe", apiServerPort)
	defer c.close()
	var info struct{ GitVersion, Major, Minor string }
	if err == nil {
		err = c.client.Get(ctx, "/version", &info)
	}
	if err != nil {
		return kubeversion.Version{}, err
	}
	if version, err := kubeversion.Parse(kubeversion.OfServer(info.GitVersion, info.Major, info.Minor)); err == nil {
		return version, nil
	}
	text, err := s.runScript(ctx, "cat /kind/version")
	if err != nil {
		return kubeversion.Version{}, err
	}
	return kubeversion.Parse(strings.TrimSpace(text))
}

func argsBeforeFlags(args []string) []string {
	if i := slices.IndexFunc(args, isFlag); i >= 0 {
		args = args[:i]
	}
	return slices.Clone(args)
}

func isFlag(arg string) bool { return strings.HasPrefix(arg, "-") }

// readFlags stores in s.inheritedFlags the flags for the extra servers, as --name=value. It also sets s.etcdURL, s.etcdTLSOptions and s.hasServiceCIDRAPI.
func (s *Servers) readFlags(args []string) error {
	for i := 0; i < len(args); i++ {
		flag := args[i]
		if isFlag(flag) && !strings.Contains(flag, "=") && i+1 < len(args) && !isFlag(args[i+1]) {
			i++
			flag += "=" + args[i]
		}
		switch name, value, _ := strings.Cut(flag, "="); name {
		case "--etcd-servers": // remember etcd's URL, which depends on the cluster's primary IP family
			s.etcdURL, _, _ = strings.Cut(value, ",")
		case "--etcd-cafile":
			s.etcdTLSOptions = append(s.etcdTLSOptions, "--cacert", value)
		case "--etcd-certfile":
			s.etcdTLSOptions = append(s.etcdTLSOptions, "--cert", value)
		case "--etcd-keyfile":
			s.etcdTLSOptions = append(s.etcdTLSOptions, "--key", value)
		case "--advertise-address", "--secure-port", "--service-cluster-ip-range", "--service-node-port-range", "--etcd-prefix":
			continue
		case "--audit-log-path": // the cluster's API server writes that file, and the copy's mounts are read-only
			continue
		}
		s.inheritedFlags = append(s.inheritedFlags, flag)
	}
	if s.etcdURL == "" { // the process may only forward to the real API server, and a copy would then serve the cluster's objects
		return errors.New("it has no --etcd-servers flag, so a copy cannot get its own storage; test it with --tier lab --kube-apiserver-command")
	}
	s.hasServiceCIDRAPI = s.version.Minor >= 33 && !slices.ContainsFunc(s.inheritedFlags, serviceCIDRAPIOffPattern.MatchString)
	return nil
}

var serviceCIDRAPIOffPattern = regexp.MustCompile(`^--feature-gates=.*\bMultiCIDRServiceAllocator=false|^--runtime-config=.*\bnetworking\.k8s\.io/v1(/servicecidrs|/ipaddresses)?=false`)

var featureOrAdmissionFlagPattern = regexp.MustCompile(`^--(feature-gates|disable-admission-plugins|admission-control-config-file|emulated-version)\b`)

// withoutSlowFeatures returns the given flags, changed to turn off features that slow down an extra server and do not affect
// Services. It returns the flags unchanged if the cluster has customized its API groups, authorization or admission.
func withoutSlowFeatures(flags []string, version kubeversion.Version) []string {
	stock := []string{"--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction", "--runtime-config="}
	lean := slices.DeleteFunc(slices.Clone(flags), func(flag string) bool { return slices.Contains(stock, flag) })
	if len(lean) != len(flags)-len(stock) || slices.ContainsFunc(lean, featureOrAdmissionFlagPattern.MatchString) {
		return flags
	}
	unqueued := []string{"--enable-priority-and-fairness=false", "--max-requests-inflight=3000", "--max-mutating-requests-inflight=1000"}
	if _, newest := kubeversion.SupportedRange(); version.Minor > newest.Minor { // on an untested version keep all APIs, because a new admission plugin may wait for a disabled API
		return slices.Concat(flags, unqueued)
	}
	return slices.Concat(lean, unqueued, apiservers.ServicesOnly(version.Minor))
}

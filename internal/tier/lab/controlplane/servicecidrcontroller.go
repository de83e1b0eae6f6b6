package controlplane

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// ServiceCIDRController names the controller that keeps a deleted ServiceCIDR until no address depends on it.
const ServiceCIDRController = "service-cidr-controller"

// StartServiceCIDRController starts the controller, and returns once the default ServiceCIDR has its finalizer.
func (s *APIServer) StartServiceCIDRController(ctx context.Context) (*process.Process, error) {
	p, err := s.StartControllers(ServiceCIDRController)
	if err != nil {
		return nil, err
	}
	err = s.pollUntil(ctx, func(ctx context.Context) error {
		if !p.Alive() {
			return nil // stop polling; the exit is reported below
		}
		return s.Client.DefaultRangeHeld(ctx)
	})
	if err == nil && !p.Alive() {
		err = p.StartError()
	}
	if err != nil {
		p.Kill()
		s.dir.Forget(p)
		return nil, fmt.Errorf("start the ServiceCIDR controller: %w", err)
	}
	return p, nil
}

// StartControllers starts a kube-controller-manager for this server. controllers is a comma-separated list of controller names.
func (s *APIServer) StartControllers(controllers string) (*process.Process, error) {
	content, err := Kubeconfig(s.Client.Access)
	if err != nil {
		return nil, err
	}
	kubeconfig := filepath.Join(s.serverDir, "controller.kubeconfig")
	if err := wholefile.Write(kubeconfig, content, 0o600); err != nil {
		return nil, err
	}
	p, err := process.Start(ControllerManager(s.Binaries, kubeconfig, controllers, s.serverDir+"-controller.log"))
	if err != nil {
		return nil, err
	}
	if err := s.dir.Add(p); err != nil {
		p.Kill()
		return nil, err
	}
	return p, nil
}

// ControllerManager returns a kube-controller-manager command that runs only the given comma-separated controllers.
func ControllerManager(b *programs.Binaries, kubeconfig, controllers, log string) process.Command {
	return process.Command{
		Name: string(programs.ControllerManager), Path: b.Path(programs.ControllerManager), Log: log,
		Args: []string{
			"--kubeconfig=" + kubeconfig,
			"--controllers=" + controllers,
			"--leader-elect=false",
			"--secure-port=0",
			"--kube-api-qps=1000", "--kube-api-burst=2000",
			"--concurrent-service-endpoint-syncs=10", "--concurrent-endpoint-syncs=5", "--mirroring-concurrent-service-endpoint-syncs=5",
			"--v=1",
		},
	}
}

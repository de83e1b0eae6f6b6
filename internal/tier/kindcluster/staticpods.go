package kindcluster

import (
	"context"
	"fmt"
	"reflect"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/kind/pkg/cluster/nodes"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodeprocess"
)

const manifestDir = "/etc/kubernetes/manifests"

// staticPod is a component of the control plane on one node.
type staticPod struct {
	node      nodes.Node
	component string
	spec      corev1.PodSpec
}

func (p *staticPod) runScript(ctx context.Context, script string) (string, error) {
	out, err := runOnNodes(ctx, []nodes.Node{p.node}, func(int) string {
		return fmt.Sprintf("component=%s manifest=%s/%[1]s.yaml\n%[3]s", p.component, manifestDir, script)
	})
	return out[0], err
}

// readSpec returns the pod spec in the manifest, or an empty spec if the file does not exist.
func (p *staticPod) readSpec(ctx context.Context) (corev1.PodSpec, error) {
	var pod corev1.Pod
	text, err := p.runScript(ctx, "test ! -e $manifest || cat $manifest")
	if err == nil {
		err = yaml.Unmarshal([]byte(text), &pod)
	}
	if err != nil {
		return pod.Spec, fmt.Errorf("read the %s manifest on node %s: %w", p.component, p.node, err)
	}
	return pod.Spec, nil
}

// startedSinceManifestChangeScript prints "yes" if the component's process started no earlier than the last change to its manifest.
const startedSinceManifestChangeScript = nodeprocess.FindPID + `pid=$(find_pid $component)
test -n "$pid" && age=$(ps -o etimes= -p $pid) || exit 0
test -e $manifest || manifest=` + manifestDir + `
if test $age -le $(($(date +%s) - $(stat -c %Z $manifest))); then printf yes; fi
`

// applyAndAwaitStaticPods calls editManifests, and waits until the kubelet has restarted the components whose manifests
// changed. Until then the cluster looks ready, but still runs the image's components.
func (k *Kind) applyAndAwaitStaticPods(ctx context.Context, editManifests func() error) error {
	planes, err := k.nodesForComponent(nodebinaries.APIServer)
	if err != nil {
		return err
	}
	var pods []staticPod
	for _, n := range planes {
		for _, component := range []string{nodebinaries.APIServer, nodebinaries.ControllerManager} {
			p := staticPod{node: n, component: component}
			if p.spec, err = p.readSpec(ctx); err != nil {
				return err
			}
			pods = append(pods, p)
		}
	}
	if err := editManifests(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for _, p := range pods {
		spec, err := p.readSpec(ctx)
		if err == nil && !reflect.DeepEqual(spec, p.spec) {
			err = pollUntilNil(ctx, p.checkRestarted)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *staticPod) checkRestarted(ctx context.Context) error {
	if out, err := p.runScript(ctx, startedSinceManifestChangeScript); err != nil || out == "yes" {
		return err
	}
	return fmt.Errorf("--kind-setup changed the %s manifest on node %s, but the new pod is not serving; check its log, and keep backups out of %s", p.component, p.node, manifestDir)
}

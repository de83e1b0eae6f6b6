//go:build kind

package environments

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// userCluster is a three-node kind cluster that stands in for one that a user already has.
type userCluster struct {
	*kindcluster.Cluster
	dir, binary string
}

const agentImage = "conformance-agent:test"

func newUserCluster(t *testing.T, proxyMode string) *userCluster {
	c := &userCluster{dir: t.TempDir(), binary: os.Getenv("CONFORMANCE_BINARY")}
	if c.binary == "" {
		c.binary = filepath.Join(c.dir, "conformance")
		runShell(t, `make build BIN="$1"`, c.binary)
	}
	var err error
	c.Cluster, err = kindcluster.Create(t.Context(), kindcluster.Options{
		Name: "conformance-user-" + proxyMode, NodeImage: nodeImage, ServiceCIDRs: []netip.Prefix{netip.MustParsePrefix(ipv4ServiceCIDR)}, Workers: 2, ProxyMode: proxyMode, Isolated: true,
	}, c.dir, c.dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Delete(context.Background()) })
	archive := filepath.Join(c.dir, "agent.tar")
	runShell(t, `"$1" image build --agent --tag $2 --output "$3"`, c.binary, agentImage, archive)
	if err := c.LoadImageArchive(t.Context(), archive); err != nil {
		t.Fatal(err)
	}
	// The kubeconfig context "limited" has only the permissions in fixtures/rbac.yaml, and gets its token from a credential plugin.
	runShell(t, `docker exec -i $1-control-plane kubectl apply -f - <fixtures/rbac.yaml`, c.Name)
	token := strings.TrimSpace(c.runAsAdmin(t, `kubectl -n conformance create token conformance`))
	const credentialAPI = "client.authentication.k8s.io/v1"
	config := clientcmd.GetConfigFromFileOrDie(c.Kubeconfig)
	config.AuthInfos["limited"] = &clientcmdapi.AuthInfo{Exec: &clientcmdapi.ExecConfig{
		APIVersion: credentialAPI, InteractiveMode: clientcmdapi.NeverExecInteractiveMode, Command: "echo",
		Args: []string{fmt.Sprintf(`{"apiVersion":%q,"kind":"ExecCredential","status":{"token":%q}}`, credentialAPI, token)},
	}}
	config.Contexts["limited"] = &clientcmdapi.Context{Cluster: config.Contexts[config.CurrentContext].Cluster, AuthInfo: "limited"}
	if err := clientcmd.WriteToFile(*config, c.Kubeconfig); err != nil {
		t.Fatal(err)
	}
	return c
}

// runAsAdmin runs a shell script on the control plane node. The script can use k as short for `kubectl -n kube-system`.
func (c *userCluster) runAsAdmin(t *testing.T, script string) string {
	t.Helper()
	return runShell(t, `docker exec $1-control-plane timeout 300 sh -ec 'k() { kubectl -n kube-system "$@"; }; '"$2"`, c.Name, script)
}

// runForEachNode runs a shell script on the host once for each node, with the node's container name in $node and arg in $2.
func (c *userCluster) runForEachNode(t *testing.T, script, arg string) {
	t.Helper()
	runShell(t, `for node in $1-control-plane $1-worker $1-worker2; do `+script+`; done`, c.Name, arg)
}

// runConformance runs the binary against the cluster, fails the test unless the output contains want, and returns the exit code.
func (c *userCluster) runConformance(t *testing.T, args, want string) int {
	t.Helper()
	var out bytes.Buffer
	cmd := exec.Command(c.binary, strings.Fields(args+" --tier=cluster --toleration=node-role.kubernetes.io/control-plane --agent-image="+agentImage)...)
	both := io.MultiWriter(&out, t.Output())
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = c.dir, append(os.Environ(), "KUBECONFIG="+c.Kubeconfig), both, both
	if err := cmd.Run(); !strings.Contains(out.String(), want) {
		t.Errorf("%s: no %q in the output; %v", args, want, err)
	}
	return cmd.ProcessState.ExitCode()
}

func (c *userCluster) expectConformance(t *testing.T, args, want string, code int) {
	t.Helper()
	if got := c.runConformance(t, args, want); got != code {
		t.Errorf("%s: exit code %d, want %d", args, got, code)
	}
}

// TestManagedCluster combines EKS's kube-proxy configuration and pod limit, a renamed DNS Service, and Talos's default
// Pod Security level, on nodes that rate-limit ICMP errors as Linux does by default. It then adds a firewall, and takes a permission away.
func TestManagedCluster(t *testing.T) {
	c := newUserCluster(t, "nftables")
	c.runAsAdmin(t, `
k create configmap kube-proxy-config --from-literal=config="$(k get configmap kube-proxy -o jsonpath='{.data.config\.conf}')"
k patch daemonset kube-proxy -p '{"spec":{"template":{"spec":{"volumes":[{"name":"config","configMap":{"name":"kube-proxy-config"}}],"containers":[{"name":"kube-proxy",
  "command":["/usr/local/bin/kube-proxy","--config=/config/config","--hostname-override=$(NODE_NAME)"],"volumeMounts":[{"name":"config","mountPath":"/config"}]}]}}}}'
k rollout status daemonset kube-proxy
k patch configmap kube-proxy -p '{"data":{"config.conf":null}}'
k get service kube-dns -o json | jq '.metadata={name:"dns-default"}' >/tmp/dns.json
k delete service kube-dns
until k create -f /tmp/dns.json; do sleep 1; done
echo '{"apiVersion":"apiserver.config.k8s.io/v1","kind":"AdmissionConfiguration","plugins":[{"name":"PodSecurity","configuration":{"kind":"PodSecurityConfiguration",
  "apiVersion":"pod-security.admission.config.k8s.io/v1","defaults":{"enforce":"baseline"},"exemptions":{"namespaces":["kube-system"]}}}]}' >/etc/kubernetes/pki/admission.json
sed -i 's#- kube-apiserver$#&\n    - --admission-control-config-file=/etc/kubernetes/pki/admission.json#' /etc/kubernetes/manifests/kube-apiserver.yaml
until kubectl run probe --image=none --privileged --dry-run=server 2>&1 | grep -q baseline; do sleep 1; done`)
	c.runForEachNode(t, `docker exec $node sh -c "$2"`, `echo 'maxPods: 17' >>/var/lib/kubelet/config.yaml; systemctl restart kubelet`)
	c.runAsAdmin(t, `kubectl wait nodes --all --timeout=2m --for=jsonpath='{.status.allocatable.pods}'=17; kubectl wait nodes --all --for=condition=Ready; k wait pods --all --timeout=2m --for=condition=Ready`)

	const selection = " --context=limited --focus=proxy-node-port-loopback-declared,proxy-dns-unnamed-port,proxy-captures-port --skip=proxy-target-port-number"
	c.expectConformance(t, "doctor"+selection, "all permissions are granted", 0)
	c.expectConformance(t, "run --require-complete"+selection, "kube-proxy: nftables", 0)
	c.runAsAdmin(t, `iptables -I OUTPUT -p tcp --dport 20000:28999 -j REJECT`)
	c.expectConformance(t, "doctor"+selection, "nodes on TCP ports 20000-28999", 0)
	c.runAsAdmin(t, `iptables -I OUTPUT -p tcp --dport 9599 -j DROP`)
	c.expectConformance(t, "run"+selection, "pods on TCP port 9599", 2)
	c.runAsAdmin(t, `kubectl patch clusterrole conformance --type=json -p '[{"op":"remove","path":"/rules/0"}]'`)
	c.expectConformance(t, "doctor"+selection, "not allowed to create namespaces", 2)
}

// TestFragileProxy runs against a kube-proxy that crashes on an EndpointSlice port without a number.
func TestFragileProxy(t *testing.T) {
	binary := os.Getenv("FRAGILE_KUBE_PROXY")
	if binary == "" {
		t.Skip("set FRAGILE_KUBE_PROXY to a kube-proxy binary of v1.30.3")
	}
	c := newUserCluster(t, "iptables")
	c.runForEachNode(t, `docker cp -L "$2" $node:/opt/kube-proxy`, binary)
	c.runAsAdmin(t, `k patch daemonset kube-proxy -p '{"spec":{"template":{"spec":{"volumes":[{"name":"old","hostPath":{"path":"/opt/kube-proxy"}}],
  "containers":[{"name":"kube-proxy","volumeMounts":[{"name":"old","mountPath":"/usr/local/bin/kube-proxy"}]}]}}}}'; k rollout status daemonset kube-proxy`)

	const selection = " --focus=proxy-endpoint-unusable-ignored,proxy-tcp-forwarded"
	args := "run --context=limited" // its exit code is not checked, because this old kube-proxy lacks features of the newer API server
	if testing.Short() {
		args += selection
	}
	c.runConformance(t, args, "reports:")
	if restarts := c.runAsAdmin(t, `k get pods -l k8s-app=kube-proxy -o jsonpath='{..restartCount}'`); restarts != "0 0 0" {
		t.Errorf("a default run restarted kube-proxy: %s", restarts)
	}
	c.expectConformance(t, "run --disposable --context=kind-"+c.Name+selection, "again when the check ran alone", 0) // the requirement is only a SHOULD
	c.expectConformance(t, "run --allow-disruptive --context=limited"+selection, "running at the time: proxy-endpoint-unusable-ignored", 2)
}

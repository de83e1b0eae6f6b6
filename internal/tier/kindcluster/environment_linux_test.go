package kindcluster

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/testutil/prerequisite"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// installFakeCommands sets PATH to a directory that holds only the given shell scripts, which are keyed by command name.
func installFakeCommands(t *testing.T, scripts map[string]string) {
	t.Helper()
	dir := t.TempDir()
	for name, script := range scripts {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir)
}

// installFakeNode installs a fake docker command that simulates one node, named "node", which has only the given commands.
func installFakeNode(t *testing.T, commands map[string]string) {
	t.Helper()
	commands["docker"] = `case $1 in ps) echo node;; inspect) echo worker;; exec) while test $1 != sh; do shift; done; shift; exec /bin/sh "$@";; esac`
	installFakeCommands(t, commands)
	t.Setenv("KIND_EXPERIMENTAL_PROVIDER", "docker")
}

func TestProviderVariableSelectsTheEngine(t *testing.T) {
	installFakeCommands(t, map[string]string{"docker": "case $1 in -v) echo Docker version 29;; *) echo on-docker;; esac", "podman": "echo on-podman", "finch": "echo on-finch"})
	for variable, want := range map[string]string{"": "on-docker", "podman": "on-podman", "finch": "on-finch", "lxc": "not supported"} {
		t.Setenv("KIND_EXPERIMENTAL_PROVIDER", variable)
		if _, err := Existing("x", t.TempDir()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", variable, err, want)
		}
	}
}

func TestAbsentProxyIsUnavailableButBrokenEngineIsNot(t *testing.T) {
	installFakeNode(t, map[string]string{"pidof": "exit 1"})
	if _, err := OpenProxies(t.Context(), "x"); !candidate.IsUnavailable(err) {
		t.Errorf("without kube-proxy: got %v", err)
	}
	installFakeCommands(t, map[string]string{"docker": "case $1 in ps) echo node;; inspect) echo worker;; *) exit 1;; esac"})
	if _, err := OpenProxies(t.Context(), "x"); err == nil || candidate.IsUnavailable(err) {
		t.Errorf("exec fails: got %v", err)
	}
}

func TestInterferenceWithoutIPVSAdm(t *testing.T) {
	for _, c := range []struct {
		what        candidate.Interference
		grep        string // the script of the fake grep; exit status 0 simulates that IPVS has virtual servers
		unavailable bool
	}{{candidate.FlushRules, "exit 1", false}, {candidate.FlushRules, "exit 0", true}, {candidate.DropRealServers, "exit 1", true}} {
		s := &Spares{shellsByNode: map[string]*shellPool{"node": newFakeShellPool(t, map[string]string{"grep": c.grep})}}
		if err := s.Interfere(t.Context(), "node", c.what); candidate.IsUnavailable(err) != c.unavailable || !c.unavailable && err != nil {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestDockerNeedNotSeeTheAgentsFile(t *testing.T) {
	tar, err := exec.LookPath("tar")
	prerequisite.Require(t, err)
	container := t.TempDir()
	installFakeCommands(t, map[string]string{"docker": `test "$*" = "cp - client:/" && ` + tar + " -xf - -C " + container})
	if err := (&Outside{engine: "docker", name: "client"}).copyAgent(t.Context(), "outside.go"); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(filepath.Join(container, "conformance")); err != nil || info.Size() == 0 || info.Mode()&0o100 == 0 {
		t.Errorf("got %v, %v", info, err)
	}
}

func TestOnlyAnMTUThatPreventsFragmentsIsLowered(t *testing.T) {
	for mtu, want := range map[string]string{"1400": "", "4000": "", "9001": "link set eth0 mtu 1500\n", "65535": "link set eth0 mtu 1500\n"} {
		if got, err := newFakeShellPool(t, map[string]string{"cat": "echo " + mtu, "ip": `echo "$*"`}).run(t.Context(), lowerMTUScript()); err != nil || got != want {
			t.Errorf("MTU %s: got %q, %v", mtu, got, err)
		}
	}
}

func TestServersOnAnIPv6Cluster(t *testing.T) {
	s := &Servers{adminKubeconfig: []byte("apiVersion: v1\nkind: Config\nclusters: [{name: c, cluster: {server: old}}]")}
	if err := s.readFlags([]string{"--etcd-servers=https://[::1]:2379"}); err != nil || s.etcdURL != "https://[::1]:2379" {
		t.Errorf("etcd is at %q: %v", s.etcdURL, err)
	}
	data, _ := kubeconfigWithServer(s.adminKubeconfig, "new")
	if config, err := clientcmd.Load(data); err != nil || config.Clusters["c"].Server != "new" || config.Clusters["c"].TLSServerName != "kubernetes" {
		t.Errorf("%v:\n%s", err, data)
	}
}

func TestCustomizedServersKeepTheirFlags(t *testing.T) {
	flags := []string{"--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction", "--runtime-config="}
	for minor, keeps := range map[int]bool{31: false, 37: false, 38: false, 99: true} {
		if got := withoutSlowFeatures(flags, kubeversion.Version{Minor: minor}); slices.Contains(got, flags[2]) != keeps {
			t.Errorf("1.%d: got %v", minor, got)
		}
	}
	flags[2] += "api/all=true"
	if got := withoutSlowFeatures(flags, kubeversion.Version{Minor: 37}); !slices.Equal(got, flags) {
		t.Errorf("customized: got %v", got)
	}
}

func TestTunnelCarriesDataAndPropagatesClose(t *testing.T) {
	for _, closer := range []string{"client", "server", "tunnel"} {
		t.Run(closer, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			deadline := time.Now().Add(time.Minute)
			listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
			must(err)
			defer listener.Close()
			listener.SetDeadline(deadline)
			tunnel, err := openTunnel(func(ctx context.Context) *exec.Cmd {
				return exec.CommandContext(ctx, "bash", "-c", relayScript(int64(listener.Addr().(*net.TCPAddr).Port)))
			})
			must(err)
			defer tunnel.close()
			client, err := net.Dial("tcp", tunnel.listener.Addr().String())
			must(err)
			defer client.Close()
			server, err := listener.Accept()
			must(err)
			defer server.Close()
			ends := map[string]net.Conn{"client": client, "server": server}
			const payload = "\x00\r\n\xff"
			for _, conn := range ends {
				conn.SetDeadline(deadline)
				io.WriteString(conn, payload)
			}
			for name, conn := range ends {
				got := make([]byte, len(payload))
				if _, err := io.ReadFull(conn, got); err != nil || string(got) != payload {
					t.Fatalf("%s read %q, %v", name, got, err)
				}
			}
			if conn := ends[closer]; conn != nil {
				conn.Close()
				delete(ends, closer)
			} else {
				tunnel.close()
			}
			for _, conn := range ends {
				_, err := io.ReadAll(conn)
				must(err)
			}
		})
	}
}

func TestDisconnectFailsIfTheConnectionSurvives(t *testing.T) {
	for grep, survives := range map[string]bool{"exit 0": true, "exit 1": false} {
		s := &Spares{shellsByNode: map[string]*shellPool{"node": newFakeShellPool(t, map[string]string{"grep": grep, "ss": "", "nft": "", "sleep": "true"})}}
		if err := s.Interfere(t.Context(), "node", candidate.Disconnect); (err != nil) != survives {
			t.Errorf("the connection survives: %t; got %v", survives, err)
		}
	}
}

func TestPodmanNodesGetAHigherTaskLimit(t *testing.T) {
	for engine, want := range map[string]string{"podman": "update --pids-limit 65536 node\n", "docker": ""} {
		calls := filepath.Join(t.TempDir(), "calls")
		installFakeCommands(t, map[string]string{engine: `case $1 in ps) echo node;; inspect) echo worker;; update) echo "$*" >>` + calls + `;; esac`})
		t.Setenv("KIND_EXPERIMENTAL_PROVIDER", engine)
		err := NewKind("x", "").prepareNodes(t.Context(), &Options{})
		if got, _ := os.ReadFile(calls); err != nil || string(got) != want {
			t.Errorf("%s: got %q, %v", engine, got, err)
		}
	}
}

// In a template, Docker 29 prints "invalid IP" for a missing address. In JSON, it prints an empty string.
func TestAMissingAddressOnDocker29(t *testing.T) {
	installFakeCommands(t, map[string]string{"docker": `case "$*" in
ps*) echo node ;;
*json*) echo '{"Ports": {"9599/tcp": [{"HostIp": "127.0.0.1", "HostPort": "32768"}]}, "Networks": {"kind": {"IPAddress": "172.18.0.5", "GlobalIPv6Address": ""}}}' ;;
*HostPort*) echo '32768 172.18.0.5 invalid IP' ;;
*IPAddress*) echo '172.18.0.5,invalid IP' ;;
*) echo worker ;;
esac`})
	t.Setenv("KIND_EXPERIMENTAL_PROVIDER", "docker")
	want := []netip.Addr{netip.MustParseAddr("172.18.0.5")}
	if got, agent, err := (&Outside{engine: "docker"}).containerEndpoints(t.Context()); err != nil || !slices.Equal(got, want) || agent != "127.0.0.1:32768" {
		t.Errorf("external client: got %v, %s, %v", got, agent, err)
	}
	all, err := NewKind("x", "").nodes()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := nodeAddresses(all[0]); err != nil || !slices.Equal(got, want) {
		t.Errorf("node: got %v, %v", got, err)
	}
}

// An external etcd has its certificates elsewhere than the one that kubeadm runs, or has none.
func TestKeysAreRemovedWithTheCredentialsOfTheAPIServer(t *testing.T) {
	for options, flags := range map[string][]string{
		"--cacert /ca --cert /crt --key /key": {"--etcd-cafile=/ca", "--etcd-certfile=/crt", "--etcd-keyfile=/key"},
		"":                                    nil,
	} {
		s := &Servers{runPrefix: "run-"}
		s.shells.node = newFakeShellPool(t, map[string]string{"curl": `case "$*" in *"30 ` + options + `"*"-d "*" https://etcd:2379/v3/kv/deleterange") ;; *) exit 1 ;; esac`}).node
		if err := s.readFlags(append(flags, "--etcd-servers=https://etcd:2379")); err != nil {
			t.Fatal(err)
		}
		if err := s.removeEtcdKeys(t.Context()); err != nil {
			t.Errorf("%v: %v", flags, err)
		}
		s.shells.close()
	}
}

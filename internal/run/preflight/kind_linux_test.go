package preflight

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/util/containerengine"
)

// The fake engine has another kernel, and no image at first. Its containers see the files in its directory.
func TestTheKernelOfAVirtualMachineIsChecked(t *testing.T) {
	const docker = `#!/bin/sh -e
cd "$(dirname "$0")"
case $1 in
info) echo '{"OSType": "linux", "KernelVersion": "6.10.14-linuxkit"}' ;;
image) test -e pulled ;;
pull)
	mkdir -p pulled proc/sys/fs/inotify
	echo 32 >proc/sys/fs/inotify/max_user_instances
	echo 524288 >proc/sys/fs/inotify/max_user_watches
	echo '# CONFIG_IP_VS is not set' | gzip >proc/config.gz ;;
run) test -e pulled; while test "$1" != -c; do shift; done; exec sh "$@" ;;
esac
`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "docker"), []byte(docker), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv(containerengine.Variable, "docker")
	cluster := kindcluster.Options{ProxyMode: "ipvs"}
	if got := KindCapacity(t.Context(), io.Discard, []kindcluster.Options{cluster}); got.inotifyLimit != 32 || !got.Remote() {
		t.Errorf("got %+v", got)
	}
	err := Err(Kind(t.Context(), schedule.Machine{Cores: 2, Clusters: 1}, []schedule.Unit{{Cluster: cluster}}, 0, false))
	for _, want := range []string{"built without", "max_user_instances=32", "on the engine's machine"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

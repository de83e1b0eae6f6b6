package nodebinaries

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"sigs.k8s.io/kind/pkg/cluster/nodes"

	"github.com/service-conformance/conformance/internal/util/staticbinary"
)

// addLayerScript adds the tar archive on standard input as a layer to the preloaded image of component $1. The image keeps its name. The
// script exports the image and reimports it without oci-layout, so that ctr reads the `docker save` format, which is easier to extend. It tells
// ctr to use the CRI plugin's snapshotter, because kind selects a different snapshotter on rootless engines and on ZFS.
const addLayerScript = `work=$(mktemp -d /var/conformance-image.XXXXXX)
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >added.tar
for try in $(seq 120); do if crictl images >/dev/null 2>&1; then break; fi; sleep 0.5; done # the node is still booting
image=$(ctr -n k8s.io images ls -q | grep "/$1:") || { echo "the node image contains no $1 image" >&2; exit 1; }
ctr -n k8s.io images export old.tar $image
tar -xf old.tar
mv manifest.json old.json
jq --arg layer "sha256:$(sha256sum added.tar | cut -d' ' -f1)" '.rootfs.diff_ids += [$layer] | del(.history)' "$(jq -r '.[0].Config' old.json)" >config.json
jq '[.[0] | .Config = "config.json" | .Layers += ["added.tar"]]' old.json >manifest.json
snapshotter=$(sed -n 's/^ *snapshotter = "\(.*\)"/\1/p' /etc/containerd/config.toml | head -n 1)
tar -cf new.tar blobs added.tar config.json manifest.json
ctr -n k8s.io images import --all-platforms --snapshotter "${snapshotter:-overlayfs}" new.tar
`

// Install replaces the binary in the component's image on a node. If it is called before kubeadm runs, the image's own binary never starts,
// and no manifest or kubeadm patch has to change. The binary's path in the image comes from Kubernetes' build/server-image/Dockerfile.
func (b Binary) Install(ctx context.Context, node nodes.Node) error {
	layer := staticbinary.Tar(b.Path, "usr/local/bin/"+b.Name)
	defer layer.Close()
	var stderr bytes.Buffer
	if err := node.CommandContext(ctx, "sh", "-ec", addLayerScript, "sh", b.Name).SetStdin(layer).SetStderr(&stderr).Run(); err != nil {
		if stderr.Len() > 0 { // prefer stderr, because the error from kind only repeats the script
			return fmt.Errorf("install %s on node %s: %s", b.Path, node, strings.TrimSpace(stderr.String()))
		}
		return fmt.Errorf("install %s on node %s: %w", b.Path, node, err)
	}
	return nil
}

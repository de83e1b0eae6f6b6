// Package delivery gets the agent into pods whose image has only BusyBox, so that a run needs no registry of its own.
//
// The run uploads the agent to a source pod, which serves it over HTTP. Each test pod downloads it from there and then
// becomes the agent. Both kinds of pod verify the agent's SHA-256, which is in their Pod spec, so they need not trust the network.
package delivery

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"

	"github.com/service-conformance/conformance/internal/tier/agent"
)

// UploadPath is the URL path at which the source pod accepts a POST of Payload.Compressed. The pod responds with Stored if it has the agent,
// from this request or an earlier request, and otherwise with an error message.
const UploadPath = "/cgi-bin/upload"

// Stored is the response of a pod that has received the agent binary.
const Stored = "stored\n"

// ExitNoAgent is the exit code of a test pod that could not download the agent (EX_TEMPFAIL).
const ExitNoAgent = 75

// Payload is the agent for one architecture.
type Payload struct {
	// Compressed is the binary in gzip format.
	Compressed []byte

	size   int
	digest [sha256.Size]byte
}

// Pack prepares a binary for delivery.
func Pack(binary []byte) (*Payload, error) {
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err := w.Write(binary)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("compress the agent: %w", err)
	}
	return &Payload{Compressed: compressed.Bytes(), size: len(binary), digest: sha256.Sum256(binary)}, nil
}

// These scripts go into a container's command, so they avoid $(…) and $$, which the kubelet would expand.
const (
	serveScript = `set -e
cd "$1"
mkdir cgi-bin
cat >.` + UploadPath + ` <<'END'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n'
exec 2>&1
if [ -e ../agent ]; then
	cat >/dev/null
else
	part=` + "`mktemp ../part.XXXXXX`" + ` || exit
	gunzip | head -c %d >"$part"
	echo "%x  $part" | sha256sum -c -s && mv "$part" ../agent
	rm -f "$part"
fi
if [ -e ../agent ]; then echo stored; else echo "the upload does not match its checksum"; fi
END
chmod +x .` + UploadPath + `
: >.` + agent.PathReadyz + `
exec httpd -f -p "$2"
`

	fetchScript = `export ` + agent.EnvironmentFileVariable + `="$1/environ"
exec 3</proc/self/environ
cat <&3 >"$1/environ"
exec 3<&-
for seconds in 5 10 20; do
	if timeout $seconds wget -q -Y off -O "$1/agent" "$2"; then
		echo "%x  $1/agent" | sha256sum -c -s && chmod +x "$1/agent" && exec "$1/agent" agent
		echo "the download does not match its checksum"
	fi
	sleep 1
done
echo "cannot download the agent from $2"
exit %d
`
)

// Serve returns the command of the pod that serves the agent. dir is an empty directory that allows execution, and listenAddress is a port or an
// address with a port. The pod serves agent.PathReadyz once it accepts uploads.
func (p *Payload) Serve(dir, listenAddress string) []string {
	return []string{"sh", "-c", fmt.Sprintf(serveScript, p.size, p.digest), "sh", dir, listenAddress}
}

// Fetch returns the command of a test pod, which downloads the agent from a source into dir and runs it.
func (p *Payload) Fetch(dir string, source netip.AddrPort) []string {
	return []string{"sh", "-c", fmt.Sprintf(fetchScript, p.digest, ExitNoAgent), "sh", dir, "http://" + source.String() + "/agent"}
}

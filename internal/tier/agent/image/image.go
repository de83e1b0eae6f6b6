// Package image builds the agent's container image without a container engine; start at FromExecutable. The image has one layer
// with only the binary, and runs as non-root, as the restricted Pod Security Standard requires. The build is reproducible.
package image

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const imageName = "conformance-agent"

// sourceURL is the URL of the source repository, for the image's labels.
const sourceURL = "https://github.com/service-conformance/conformance"

// agentUserID is the numeric non-root user and group ID that the agent runs as.
const agentUserID = 65532

const binaryName = "conformance"

// epoch is used for every timestamp in an image, so that the build is reproducible.
var epoch = time.Unix(0, 0).UTC()

// Reference returns the name of the agent image for a version. Characters that a tag cannot hold, such as "+", become hyphens.
func Reference(version string) string {
	tag := strings.Map(func(r rune) rune {
		if r < 0x80 && (r == '_' || r == '.' || r == '-' || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z') {
			return r
		}
		return '-'
	}, version)
	tag = strings.TrimLeft(tag, ".-")
	tag = cmp.Or(tag, "devel")
	return imageName + ":" + tag[:min(len(tag), 128)]
}

// Fits returns an error if the binary at path could not run in the image.
func Fits(path string) error {
	_, err := inspectExecutable(path)
	return err
}

// FromExecutable builds an image from a static Linux binary, for the binary's platform. The file must not change, because it is
// read again when the uncompressed layer is read. If it is dynamically linked, the error explains how to link it statically.
func FromExecutable(path string) (v1.Image, error) {
	e, err := inspectExecutable(path)
	if err != nil {
		return nil, err
	}
	// The layer is read twice, for its digest and to write it, so cache the compressed form.
	layer, err := tarball.LayerFromOpener(e.openLayer, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, fmt.Errorf("create a layer from %s: %w", path, err)
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	config := &v1.ConfigFile{
		OS: e.platform.OS, Architecture: e.platform.Architecture, Created: v1.Time{Time: epoch},
		RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint: []string{"/" + binaryName, "agent"},
			User:       fmt.Sprintf("%d:%d", agentUserID, agentUserID),
			WorkingDir: "/",
			Labels: map[string]string{
				"org.opencontainers.image.title":   imageName,
				"org.opencontainers.image.version": e.version,
				"org.opencontainers.image.source":  sourceURL,
			},
		},
	}
	img, err := mutate.ConfigFile(base, config)
	if err != nil {
		return nil, err
	}
	return mutate.Append(img, mutate.Addendum{Layer: layer, History: v1.History{Created: v1.Time{Time: epoch}, CreatedBy: "conformance image build"}})
}

// FromExecutables builds an image from each binary, sorted by platform. Two binaries for the same platform are an error.
func FromExecutables(paths []string) ([]v1.Image, error) {
	seen, byPlatform := map[string]string{}, map[string]v1.Image{}
	var platforms []string
	for _, path := range paths {
		img, err := FromExecutable(path)
		if err != nil {
			return nil, err
		}
		platform, err := Platform(img)
		if err != nil {
			return nil, err
		}
		if other := seen[platform]; other != "" {
			return nil, fmt.Errorf("%s and %s are both for %s; specify only one", other, path, platform)
		}
		seen[platform], byPlatform[platform] = path, img
		platforms = append(platforms, platform)
	}
	slices.Sort(platforms)
	images := make([]v1.Image, len(platforms))
	for i, p := range platforms {
		images[i] = byPlatform[p]
	}
	return images, nil
}

// Platform returns the platform of an image, such as linux/amd64.
func Platform(img v1.Image) (string, error) {
	config, err := img.ConfigFile()
	if err != nil {
		return "", err
	}
	return config.Platform().String(), nil
}

// Push uploads the images, one per platform, to the registry in the reference, with the credentials that `docker login`
// stored. It returns the reference by digest.
func Push(ctx context.Context, reference string, images []v1.Image) (string, error) {
	ref, err := name.ParseReference(reference)
	if err != nil {
		return "", err
	}
	var digest v1.Hash
	options := []remote.Option{remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)}
	if len(images) == 1 {
		if digest, err = images[0].Digest(); err == nil {
			err = remote.Write(ref, images[0], options...)
		}
	} else {
		var platforms v1.ImageIndex
		if platforms, err = buildPlatformIndex(images); err == nil {
			digest, err = platforms.Digest()
		}
		if err == nil {
			err = remote.WriteIndex(ref, platforms, options...)
		}
	}
	if err != nil {
		return "", fmt.Errorf("push %s: %w", reference, err)
	}
	return ref.Context().Digest(digest.String()).Name(), nil
}

func buildPlatformIndex(images []v1.Image) (v1.ImageIndex, error) {
	adds := make([]mutate.IndexAddendum, len(images))
	for i, img := range images {
		config, err := img.ConfigFile()
		if err != nil {
			return nil, err
		}
		adds[i] = mutate.IndexAddendum{Add: img, Descriptor: v1.Descriptor{Platform: config.Platform()}}
	}
	return mutate.AppendManifests(mutate.IndexMediaType(empty.Index, types.OCIImageIndex), adds...), nil
}

func (e *executable) openLayer() (io.ReadCloser, error) {
	file, err := os.Open(e.path)
	if err != nil {
		return nil, err
	}
	var header bytes.Buffer
	err = tar.NewWriter(&header).WriteHeader(&tar.Header{
		Typeflag: tar.TypeReg, Name: binaryName, Mode: 0o755, Uid: agentUserID, Gid: agentUserID, Size: e.size, ModTime: epoch, Format: tar.FormatUSTAR,
	})
	if err != nil {
		file.Close()
		return nil, err
	}
	// Build the tar padding by hand: content is padded to 512-byte blocks, and two empty blocks end the archive. A tar.Writer would need a
	// goroutine, or the whole binary in memory.
	padding := make([]byte, (512-e.size%512)%512+1024)
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&header, &exactSizeReader{file, e.size}, bytes.NewReader(padding)), file}, nil
}

// exactSizeReader fails with errBinaryChanged unless its source has exactly the expected number of bytes.
type exactSizeReader struct {
	reader         io.Reader
	remainingBytes int64
}

var errBinaryChanged = errors.New("the binary changed while it was being read; build the image again")

func (e *exactSizeReader) Read(p []byte) (int, error) {
	n, err := e.reader.Read(p)
	e.remainingBytes -= int64(n)
	if e.remainingBytes < 0 || errors.Is(err, io.EOF) && e.remainingBytes > 0 {
		return n, errBinaryChanged
	}
	return n, err
}

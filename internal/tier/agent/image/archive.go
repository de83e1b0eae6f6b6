package image

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// WriteArchive writes the images, one per platform, to a tar archive, and tags them with the given image name. A single image is written in
// the format of `docker save`, which `docker load`, `kind load image-archive` and `ctr images import` read. Several images are written as an
// OCI image layout (https://github.com/opencontainers/image-spec/blob/v1.1.1/image-layout.md), which needs containerd's image store.
func WriteArchive(w io.Writer, reference string, images []v1.Image) error {
	tag, err := name.NewTag(reference)
	if err != nil {
		return err
	}
	if len(images) == 1 {
		return tarball.Write(tag, images[0], w)
	}
	return writeLayout(w, tag, images)
}

// writeLayout writes an OCI image layout whose index.json points to one nested index with an image per platform.
func writeLayout(w io.Writer, tag name.Tag, images []v1.Image) error {
	platforms, err := buildPlatformIndex(images)
	if err != nil {
		return err
	}
	outer := mutate.AppendManifests(mutate.IndexMediaType(empty.Index, types.OCIImageIndex), mutate.IndexAddendum{
		Add: platforms,
		Descriptor: v1.Descriptor{Annotations: map[string]string{
			"io.containerd.image.name":          fullImageName(tag),
			"org.opencontainers.image.ref.name": tag.TagStr(),
		}},
	})
	dir, err := os.MkdirTemp("", "conformance-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if _, err := layout.Write(dir, outer); err != nil {
		return err
	}
	archive := tar.NewWriter(w)
	files := os.DirFS(dir)
	return errors.Join(fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, path)
		if err != nil {
			return err
		}
		// tar.Writer.AddFS would record times and owners, but the same images must give the same bytes.
		header := &tar.Header{Name: path, Mode: 0o644, Size: int64(len(content)), ModTime: epoch, Format: tar.FormatUSTAR}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		_, err = archive.Write(content)
		return err
	}), archive.Close())
}

// fullImageName returns the tag's full name as container engines spell it, with docker.io instead of Docker Hub's registry address.
func fullImageName(tag name.Tag) string {
	return strings.Replace(tag.Name(), name.DefaultRegistry+"/", "docker.io/", 1)
}

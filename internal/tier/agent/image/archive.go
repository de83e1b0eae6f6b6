package image

import (
	"archive/tar"
	"bytes"
	"io"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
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
	archive := &layoutWriter{tar.NewWriter(w)}
	if err := archive.writeFile("oci-layout", []byte(`{"imageLayoutVersion":"1.0.0"}`)); err != nil {
		return err
	}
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
	manifest, err := outer.RawManifest()
	if err != nil {
		return err
	}
	if err := archive.writeFile("index.json", manifest); err != nil {
		return err
	}
	if err := archive.writeManifest(platforms); err != nil {
		return err
	}
	for _, img := range images {
		if err := archive.writeImage(img); err != nil {
			return err
		}
	}
	return archive.tar.Close()
}

// fullImageName returns the tag's full name as container engines spell it, with docker.io instead of Docker Hub's registry address.
func fullImageName(tag name.Tag) string {
	return strings.Replace(tag.Name(), name.DefaultRegistry+"/", "docker.io/", 1)
}

type layoutWriter struct{ tar *tar.Writer }

func (l *layoutWriter) writeFile(path string, content []byte) error {
	if err := l.writeHeader(path, int64(len(content))); err != nil {
		return err
	}
	_, err := l.tar.Write(content)
	return err
}

func (l *layoutWriter) writeHeader(path string, size int64) error {
	return l.tar.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: path, Mode: 0o644, Size: size, ModTime: epoch, Format: tar.FormatUSTAR})
}

func (l *layoutWriter) writeBlob(digest v1.Hash, size int64, content io.Reader) error {
	if err := l.writeHeader("blobs/"+digest.Algorithm+"/"+digest.Hex, size); err != nil {
		return err
	}
	_, err := io.Copy(l.tar, content)
	return err
}

func (l *layoutWriter) writeManifest(of interface {
	Digest() (v1.Hash, error)
	RawManifest() ([]byte, error)
}) error {
	digest, err := of.Digest()
	if err != nil {
		return err
	}
	raw, err := of.RawManifest()
	if err != nil {
		return err
	}
	return l.writeBlob(digest, int64(len(raw)), bytes.NewReader(raw))
}

func (l *layoutWriter) writeImage(img v1.Image) error {
	if err := l.writeManifest(img); err != nil {
		return err
	}
	digest, err := img.ConfigName()
	if err != nil {
		return err
	}
	raw, err := img.RawConfigFile()
	if err != nil {
		return err
	}
	if err := l.writeBlob(digest, int64(len(raw)), bytes.NewReader(raw)); err != nil {
		return err
	}
	layers, err := img.Layers()
	if err != nil {
		return err
	}
	for _, layer := range layers {
		if err := l.writeLayer(layer); err != nil {
			return err
		}
	}
	return nil
}

func (l *layoutWriter) writeLayer(layer v1.Layer) error {
	digest, err := layer.Digest()
	if err != nil {
		return err
	}
	size, err := layer.Size()
	if err != nil {
		return err
	}
	content, err := layer.Compressed()
	if err != nil {
		return err
	}
	defer content.Close()
	return l.writeBlob(digest, size, content)
}

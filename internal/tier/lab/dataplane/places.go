package dataplane

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// Place is a network namespace of a running lab that a shell can be opened in.
type Place struct {
	// Name is a node's name, a pod's NAMESPACE/NAME, or "outside" for the external client.
	Name      string       `json:"name"`
	Addresses []netip.Addr `json:"addresses"`
	// Descriptor is the lab process's file descriptor for the namespace. Inode detects whether the descriptor has been reused.
	Descriptor int    `json:"descriptor"`
	Inode      uint64 `json:"inode"`
}

// namespaceListFile is the file in a running lab's directory that lists the network namespaces of its nodes and pods.
const namespaceListFile = "places.json"

// WritePlaces records the namespaces of a lab's nodes and pods, for other processes to enter.
func WritePlaces(d *process.RunDir, places []Place) error {
	b, err := json.MarshalIndent(places, "", "  ")
	if err != nil {
		return err
	}
	return wholefile.Write(d.File(namespaceListFile), append(b, '\n'), 0o600)
}

// ReadPlaces reads the list that WritePlaces wrote to the lab directory dir.
func ReadPlaces(dir string) ([]Place, error) {
	b, err := os.ReadFile(filepath.Join(dir, namespaceListFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var places []Place
	if err := json.Unmarshal(b, &places); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(dir, namespaceListFile), err)
	}
	return places, nil
}

// FindPlace returns the node or pod with the given name. It prefers a node to a pod, and a pod in "default" to pods in other namespaces.
func FindPlace(places []Place, name string) (Place, error) {
	for _, full := range []string{name, "default/" + name} {
		if i := slices.IndexFunc(places, func(p Place) bool { return p.Name == full }); i >= 0 {
			return places[i], nil
		}
	}
	var found []Place
	for _, p := range places {
		if strings.HasSuffix(p.Name, "/"+name) {
			found = append(found, p)
		}
	}
	switch len(found) {
	case 0:
		return Place{}, fmt.Errorf("no node or pod is named %q; choose from %s", name, placeNames(places))
	case 1:
		return found[0], nil
	}
	return Place{}, fmt.Errorf("pod name %q exists in several namespaces; specify one of %s", name, placeNames(found))
}

// placeNames lists the names of places for an error message, truncated to stay readable.
func placeNames(places []Place) string {
	const most = 20
	var names []string
	for _, p := range places {
		names = append(names, p.Name)
	}
	if len(names) > most {
		names = append(names[:most], fmt.Sprintf("%d more", len(names)-most))
	}
	return strings.Join(names, ", ")
}

// externalClientShellName is the name by which `lab shell` selects the network namespace of the external client.
const externalClientShellName = "outside"

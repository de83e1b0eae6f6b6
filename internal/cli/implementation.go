package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// implementation is a parsed --implementation file, such as fixtures/implementation.example.yaml.
type implementation struct {
	// ControlPlane and DataPlane replace the names of the API server and of the proxy in reports. The file's name field sets both.
	ControlPlane, DataPlane candidate.Implementation
	// Submitter identifies who is responsible for the implementation. It is nil if the file omits it.
	Submitter *report.Submitter
	// Features are the claimed features. Empty means all.
	Features []string
	// Profiles are the claimed profiles. Empty means all.
	Profiles []spec.Profile
	// Suites are the suites that apply to the implementation. Empty means all.
	Suites []string
	// Declarations state how the implementation behaves where the specification allows a choice. They replace the tier's defaults.
	Declarations map[spec.Declarable]string
	// LoadBalancer holds the class and annotations that the implementation's load balancer needs on a Service.
	LoadBalancer candidate.LoadBalancerSettings
}

var suiteNames = []string{"allocation", "apischema", "proxy"}

// featureOfDeclaration maps a declaration to the optional feature that it describes.
var featureOfDeclaration = map[spec.Declarable]string{
	spec.AffinityScope: spec.FeatureSessionAffinity, spec.AffinityTimer: spec.FeatureSessionAffinity, spec.NodePortLoopback: spec.FeatureNodePort,
}

// readImplementation reads and validates an implementation file. An error is one line that names the file and, if it is known, the line number.
func readImplementation(path string) (*implementation, error) {
	data, err := yamlfile.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the implementation file: %w", err)
	}
	return parseImplementation(path, data)
}

// parseImplementation parses and validates the content of an implementation file. path is used in errors.
func parseImplementation(path string, data []byte) (*implementation, error) {
	root, err := yamlfile.Parse(path, data)
	if err != nil {
		return nil, err
	}
	i, err := decodeImplementation(path, root)
	// Check for an empty contact here, because decodeImplementation also reads old bundles, which may have empty contacts.
	if err == nil && i.Submitter != nil && slices.Contains(i.Submitter.Contact, "") {
		return nil, fmt.Errorf(`%s: each contact must be plain text, such as "Team <team@example.com>" or "@handle"`, path)
	}
	return i, err
}

// parseBundleClaim parses the implementation file in a bundle as leniently as older releases did: it reads only the first YAML document,
// and treats an empty list as claiming everything. It returns what the file claims to support, which the bundle's report must still match.
func parseBundleClaim(data []byte) (bundle.Claim, error) {
	root, err := yamlfile.Parse(bundle.ImplementationFile, data)
	if err != nil && root == nil {
		return bundle.Claim{}, err
	}
	if root != nil && root.Kind == yaml.MappingNode {
		pairs := slices.DeleteFunc(slices.Collect(slices.Chunk(root.Content, 2)), func(pair []*yaml.Node) bool {
			return pair[1].Kind == yaml.SequenceNode && len(pair[1].Content) == 0
		})
		root.Content = slices.Concat(pairs...)
	}
	i, err := decodeImplementation(bundle.ImplementationFile, root)
	if err != nil {
		return bundle.Claim{}, err
	}
	return i.claim(), nil
}

func decodeImplementation(path string, root *yaml.Node) (*implementation, error) {
	i := &implementation{}
	if root == nil {
		return i, nil
	}
	if err := i.decode(root); err != nil {
		if at, ok := errors.AsType[lineError](err); ok {
			return nil, fmt.Errorf("%s:%d: %w", path, at.line, err)
		}
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return i, nil
}

type lineError struct {
	line    int
	message string
}

func (m lineError) Error() string { return m.message }

func errorAt(n *yaml.Node, format string, args ...any) error {
	return lineError{n.Line, fmt.Sprintf(format, args...)}
}

// forEachField calls visit for each key and value of the YAML mapping n. The description parameter names the mapping in error messages.
func forEachField(n *yaml.Node, description string, visit func(key, value *yaml.Node) error) error {
	if n.Kind != yaml.MappingNode {
		return errorAt(n, "%s must be a mapping of names to values", description)
	}
	for k := 0; k+1 < len(n.Content); k += 2 {
		if err := visit(n.Content[k], cmp.Or(n.Content[k+1].Alias, n.Content[k+1])); err != nil {
			return err
		}
	}
	return nil
}

// readKnownNames reads a non-empty list of names, each of which must be in validNames.
func readKnownNames(n *yaml.Node, itemNoun string, validNames []string) (all []string, err error) {
	if n.Kind != yaml.SequenceNode {
		return nil, errorAt(n, "%ss must be a list, such as [%s]", itemNoun, validNames[0])
	}
	if len(n.Content) == 0 {
		return nil, errorAt(n, "%ss is an empty list: list at least one %s, or remove the field to claim all", itemNoun, itemNoun)
	}
	for _, v := range n.Content {
		if !slices.Contains(validNames, v.Value) {
			return nil, errorAt(v, "unknown %s %q; must be one of %s", itemNoun, v.Value, strings.Join(validNames, ", "))
		}
		all = append(all, v.Value)
	}
	return all, nil
}

func (i *implementation) decode(root *yaml.Node) error {
	var both, balancer, profiles *yaml.Node
	var declared []*yaml.Node // the names of declarations
	var submitter report.Submitter
	parts := map[string]*string{
		"organization": &submitter.Organization, "project": &submitter.Project, "version": &submitter.Version, "url": &submitter.URL,
		"variant": &submitter.Variant, "notes": &submitter.Notes,
	}
	var submitterKey *yaml.Node // the last key that describes the submitter
	err := forEachField(root, "an implementation file", func(key, value *yaml.Node) (err error) {
		switch key.Value {
		case "name":
			both = key
			i.ControlPlane.Name, err = readString(value)
			i.DataPlane.Name = i.ControlPlane.Name
		case "controlPlane", "dataPlane":
			if both != nil {
				return errorAt(key, "%s conflicts with name on line %d", key.Value, both.Line)
			}
			part := &i.ControlPlane
			if key.Value == "dataPlane" {
				part = &i.DataPlane
			}
			*part, err = readNameAndVersion(key, value)
			if i.ControlPlane.Name == i.DataPlane.Name && err == nil {
				return errorAt(key, "controlPlane and dataPlane are both %q: give each its own name, or use the field name for both", part.Name)
			}
		case "organization", "project", "version", "url", "variant", "notes":
			submitterKey = key
			*parts[key.Value], err = readString(value)
			if key.Value == "url" && err == nil && !strings.HasPrefix(submitter.URL, "https://") {
				err = errorAt(value, "url must start with https://")
			}
		case "contact":
			submitterKey = key
			if value.Kind != yaml.SequenceNode || len(value.Content) == 0 {
				return errorAt(value, "contact must be a list of addresses or handles")
			}
			for _, v := range value.Content {
				submitter.Contact = append(submitter.Contact, v.Value)
			}
		case "features":
			i.Features, err = readKnownNames(value, "feature", spec.Default().FeaturesWithout())
		case "profiles":
			profiles = key
			var known, names []string
			for _, p := range spec.Default().ClaimableProfiles() {
				known = append(known, string(p))
			}
			names, err = readKnownNames(value, "profile", known)
			for _, name := range names {
				i.Profiles = append(i.Profiles, spec.Profile(name))
			}
		case "suites":
			i.Suites, err = readKnownNames(value, "suite", suiteNames)
		case "loadBalancer":
			balancer = key
			i.LoadBalancer, err = readLoadBalancer(value)
		case "declarations":
			i.Declarations = map[spec.Declarable]string{}
			err = forEachField(value, "declarations", func(name, value *yaml.Node) error {
				declared = append(declared, name)
				return i.addDeclaration(name, value)
			})
		default:
			return errorAt(key, "unknown field %q; valid fields are organization, project, version, variant, url, contact, notes, "+
				"name, controlPlane, dataPlane, suites, features, profiles, declarations and loadBalancer", key.Value)
		}
		return err
	})
	if err != nil {
		return err
	}
	if submitterKey != nil {
		for _, name := range []string{"organization", "project", "version", "url"} {
			if *parts[name] == "" {
				return errorAt(submitterKey, "%s is missing: organization, project, version, url and contact must be set together", name)
			}
		}
		if len(submitter.Contact) == 0 {
			return errorAt(submitterKey, "contact is missing: organization, project, version, url and contact must be set together")
		}
		i.Submitter = &submitter
	}
	if slices.Contains(i.Profiles, spec.ProfileDistribution) && !(&report.Selection{Features: i.Features, ClaimedSuites: i.Suites}).Covers(spec.ProfileDistribution) {
		return errorAt(profiles, "the profile %s needs every suite and all features of its parts: remove the fields suites and features", spec.ProfileDistribution)
	}
	claims := runner.Selection{Features: i.Features, Profiles: i.Profiles}
	if balancer != nil && !claims.Claims(spec.FeatureLoadBalancer) {
		return errorAt(balancer, "loadBalancer is set, but the feature %s is not claimed", spec.FeatureLoadBalancer)
	}
	if provisioner := i.Declarations[spec.LoadBalancers]; balancer != nil && (provisioner == "" || provisioner == "none") {
		return errorAt(balancer, "loadBalancer has no effect unless declarations sets %s to service-controller or another-way", spec.LoadBalancers)
	}
	for _, name := range declared {
		if f := featureOfDeclaration[spec.Declarable(name.Value)]; f != "" && !claims.Claims(f) {
			return errorAt(name, "%s is declared, but the feature %s is not claimed", name.Value, f)
		}
	}
	return nil
}

func readString(n *yaml.Node) (string, error) {
	if n.Kind != yaml.ScalarNode || n.Value == "" {
		return "", errorAt(n, "expected a non-empty string")
	}
	return n.Value, nil
}

func readNameAndVersion(keyNode, n *yaml.Node) (part candidate.Implementation, err error) {
	err = forEachField(n, keyNode.Value, func(key, value *yaml.Node) (err error) {
		switch key.Value {
		case "name":
			part.Name, err = readString(value)
		case "version":
			part.Version, err = readString(value)
		default:
			err = errorAt(key, "unknown field %q of %s; valid fields are name and version", key.Value, keyNode.Value)
		}
		return err
	})
	if err == nil && part.Name == "" {
		err = errorAt(keyNode, "%s needs a name", keyNode.Value)
	}
	return part, err
}

func (i *implementation) addDeclaration(name, value *yaml.Node) error {
	d := spec.Declarable(name.Value)
	values, known := spec.Declarables[d]
	switch {
	case !known:
		return errorAt(name, "unknown declaration %q; must be one of %v", name.Value, slices.Sorted(maps.Keys(spec.Declarables)))
	case !slices.Contains(values, value.Value):
		return errorAt(value, "%s must be %s, not %q", name.Value, strings.Join(values, " or "), value.Value)
	}
	i.Declarations[d] = value.Value
	return nil
}

// claim returns what the implementation file says is supported. The report in a certification bundle must match it.
func (i *implementation) claim() bundle.Claim {
	c := bundle.Claim{Suites: i.Suites, Features: i.Features, ControlPlane: i.ControlPlane, DataPlane: i.DataPlane, LoadBalancer: i.LoadBalancer}
	c.Submitter = ptr.Deref(i.Submitter, report.Submitter{})
	for _, p := range i.Profiles {
		c.Profiles = append(c.Profiles, string(p))
	}
	if i.Declarations != nil {
		c.Declarations = map[string]string{}
		for name, value := range i.Declarations {
			c.Declarations[string(name)] = value
		}
	}
	return c
}

// declare adds the file's names and declarations to what a tier has observed.
func (i *implementation) declare(what *candidate.Description) error {
	if i.Declarations != nil {
		what.Declarations = i.Declarations
	}
	what.LoadBalancer = i.LoadBalancer
	return what.Label(i.ControlPlane, i.DataPlane)
}

package observe

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

const fileHeader = `# Written by "conformance init" from what it observed. Review it: checks test what it claims and declares.

# The submitter. Uncomment and fill in all five fields for "conformance certify".
# organization: Example, Inc.
# project: my-distribution
# version: 1.0.0
# url: https://example.com/my-distribution
# contact: ["@example"]

`

// File returns the findings as a commented implementation file. featureOf maps a declaration (a choice that the specification leaves
// to the implementation) to the feature, if any, that the file must claim in order to set it.
func (f *Findings) File(featureOf map[spec.Declarable]string) []byte {
	var b strings.Builder
	b.WriteString(fileHeader)
	comment := func(indent, format string, args ...any) {
		fmt.Fprintf(&b, "%s# %s\n", indent, toSingleLine(fmt.Sprintf(format, args...)))
	}
	switch {
	case f.omitProxyName:
	case f.Proxy.Name == "":
		b.WriteString("# The service proxy was not identified as kube-proxy. Name it for the reports.\n# dataPlane: {name: my-proxy, version: 1.0.0}\n\n")
	default:
		fmt.Fprintf(&b, "# The service proxy.\ndataPlane: {name: %q%s}\n\n", f.Proxy.Name, ifElse(f.Proxy.Version == "", "", fmt.Sprintf(", version: %q", f.Proxy.Version)))
	}
	for _, text := range f.ServiceCIDRs {
		comment("", "IP families: %s (Service CIDR %s).", ipFamilyNames(text), text)
	}
	claimed := spec.ExpandProfiles(f.Profiles())
	comment("", "The profiles to test. A few basic checks of each were run, so certify may still find failures.")
	comment("", "Those beyond %s are optional. A certificate must test each one that is named here in full.", ifElse(f.proxyOnly, "core", "distribution"))
	fmt.Fprintf(&b, "profiles: [%s]\n%s", plaintext.List(f.Profiles()), ifElse(f.proxyOnly, "suites: [proxy]\n", ""))
	if len(f.Missing) > 0 {
		comment("", "Left out:")
	}
	for _, line := range f.LeftOut() {
		comment("", "  %s", line)
	}

	// An observed value that contradicts a MUST is more likely a bug than a choice, so it is only written as a comment.
	contradicts := func(d spec.Declarable) bool {
		required := spec.RequiredBy([]spec.Profile{spec.ProfileDistribution}, d)
		return required != "" && cmp.Or(f.Declarations[d], required) != required
	}
	declares := func(d spec.Declarable) bool {
		return f.Declarations[d] != "" && !contradicts(d) && (featureOf[d] == "" || slices.Contains(claimed, spec.Profile(featureOf[d])))
	}
	all := slices.Sorted(maps.Keys(spec.Declarables))
	b.WriteString("\n# Behavior where the specification leaves a choice.\n")
	b.WriteString(ifElse(slices.ContainsFunc(all, declares), "", "# ") + "declarations:\n") // comment the key out if it has no entries, which would be invalid
	for _, d := range all {
		about := spec.About(d)
		comment("  ", "%s%s: %s.", strings.ToUpper(about[:1]), about[1:], strings.Join(spec.Declarables[d], " or "))
		switch {
		case declares(d):
			fmt.Fprintf(&b, "  %s: %s\n", d, f.Declarations[d])
		case contradicts(d):
			comment("  ", "%s: %s  # observed, but it fails a MUST; if that is intended, declare it and do not claim distribution", d, f.Declarations[d])
		case f.Declarations[d] != "":
			comment("  ", "%s: %s  # requires the profile %s", d, f.Declarations[d], featureOf[d])
		case f.configuredDeclarations[d] != "":
			comment("  ", "%s: %s  # from the configuration; %s", d, f.configuredDeclarations[d], f.Unobserved[d])
		default:
			comment("  ", "%s:  # %s", d, f.Unobserved[d])
		}
	}
	return []byte(b.String())
}

func ipFamilyNames(serviceCIDR string) string {
	cidrs, _ := spec.ParseServiceCIDRs(serviceCIDR) // the run has already validated the Service CIDR
	var names []string
	for _, cidr := range cidrs {
		names = append(names, ifElse(cidr.Addr().Is4(), "IPv4", "IPv6"))
	}
	return strings.Join(names, " and ")
}

// toSingleLine replaces line breaks and other unprintable characters with spaces, so that text cannot break out of a YAML comment.
func toSingleLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}

package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/quick"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/kindconfig"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// clustersFromFlagsOrFiles returns the clusters that the flags describe: one for each file or Service CIDR.
func (t *kindTier) clustersFromFlagsOrFiles(f *runFlags) (clusters []kindcluster.Options, err error) {
	t.fileContents = nil
	switch {
	case t.kindConfigFile != "":
		clusters, err = t.clustersFromKindConfig(f)
	case len(t.clusterFiles) > 0:
		clusters, err = t.clustersFromFiles(f)
	default:
		clusters, err = t.clustersFromFlags(f)
	}
	for i := 0; err == nil && i < len(clusters); i++ {
		clusters[i].SetUp, clusters[i].Lasting = t.setUpCommand, f.keep
		err = clusters[i].Validate()
	}
	if err != nil {
		return nil, usage("%w", err)
	}
	if f.binDir != "" {
		if err := addBinaries(clusters, f.binDir); err != nil {
			return nil, usage("--kubernetes-bin-dir: %w", err)
		}
	}
	return clusters, nil
}

// addBinaries gives each cluster the binaries in dir, except for kube-proxy if the cluster runs none.
func addBinaries(clusters []kindcluster.Options, dir string) error {
	all, err := nodebinaries.Find(dir)
	if err != nil {
		return err
	}
	for i := range clusters {
		c := &clusters[i]
		c.Binaries = slices.DeleteFunc(slices.Clone(all), func(b nodebinaries.Binary) bool {
			return b.Name == nodebinaries.Proxy && c.ProxyMode == kindcluster.NoProxy
		})
		if len(c.Binaries) == 0 {
			return fmt.Errorf("%s contains only kube-proxy, which the cluster omits; choose a proxy mode, or omit the flag", dir)
		}
	}
	return nil
}

func (t *kindTier) clustersFromFlags(f *runFlags) (clusters []kindcluster.Options, err error) {
	files := slices.DeleteFunc(kindcluster.Matrix(), func(file kindcluster.File) bool {
		return len(f.ServiceCIDRs) > 0 || (f.quick || f.smoke || f.Searches()) && file.ServiceCIDR != quick.ServiceCIDR()
	})
	for _, cidr := range f.ServiceCIDRs {
		files = append(files, kindcluster.File{ServiceCIDR: cidr})
	}
	for _, file := range files {
		file.ProxyMode = f.proxyMode
		o, err := t.clusterOptionsFor(file)
		if err != nil {
			return nil, err
		}
		clusters = append(clusters, o)
	}
	return clusters, nil
}

func (t *kindTier) clusterOptionsFor(file kindcluster.File) (o kindcluster.Options, err error) {
	o = kindcluster.Options{NodeImage: cmp.Or(file.NodeImage, t.nodeImage), ProxyMode: file.ProxyMode, NoNetwork: file.NoNetwork(), Workers: ptr.Deref(file.Workers, t.workers)}
	o.ServiceCIDRs, err = spec.ParseServiceCIDRs(file.ServiceCIDR)
	return o, err
}

// clustersFromKindConfig returns the cluster that --kind-config describes, or a copy of that cluster for each --service-cidr.
func (t *kindTier) clustersFromKindConfig(f *runFlags) (clusters []kindcluster.Options, err error) {
	data, err := t.readAndKeepFile(t.kindConfigFile)
	var o kindcluster.Options
	if err == nil {
		o, err = kindcluster.FromConfig(t.kindConfigFile, data, t.nodeImage)
	}
	if err != nil {
		return nil, fmt.Errorf("--kind-config: %w", err)
	}
	o.ProxyMode = cmp.Or(f.proxyMode, o.ProxyMode)
	if len(f.ServiceCIDRs) == 0 {
		return []kindcluster.Options{o}, nil
	}
	for _, cidr := range f.ServiceCIDRs {
		if o.ServiceCIDRs, err = spec.ParseServiceCIDRs(cidr); err != nil {
			return nil, err
		}
		clusters = append(clusters, o)
	}
	return clusters, nil
}

func (t *kindTier) clustersFromFiles(f *runFlags) (clusters []kindcluster.Options, err error) {
	if len(f.ServiceCIDRs) > 0 {
		return nil, errors.New("--service-cidr: with --kind-cluster, set serviceCIDR in the file, or use --kind-config for a template")
	}
	var summaries []kindcluster.File
	for _, path := range t.clusterFiles {
		o, err := t.clusterFromFile(path)
		if err != nil {
			return nil, fmt.Errorf("--kind-cluster: %w", err)
		}
		summary := kindcluster.File{ServiceCIDR: spec.ServiceCIDRs(o.ServiceCIDRs).String(), ProxyMode: o.ProxyMode, NodeImage: strings.Join(o.Images(), " ")}
		if o.NoNetwork {
			summary.Network = "none"
		}
		clusters, summaries = append(clusters, o), append(summaries, summary)
	}
	if err := kindcluster.Compatible(summaries); err != nil {
		return nil, fmt.Errorf("--kind-cluster: %w", err)
	}
	return clusters, nil
}

// clusterFromFile reads a --kind-cluster file, which is either in this project's format or in kind's.
func (t *kindTier) clusterFromFile(path string) (o kindcluster.Options, err error) {
	data, err := t.readAndKeepFile(path)
	if err != nil {
		return o, err
	}
	if kindconfig.Is(data) {
		return kindcluster.FromConfig(path, data, t.nodeImage)
	}
	file, err := kindcluster.ParseFile(path, data)
	if err != nil {
		return o, err
	}
	return t.clusterOptionsFor(file)
}

// readAndKeepFile reads path, or standard input for "-". It keeps the content for the bundle, because a pipe cannot be read twice.
func (t *kindTier) readAndKeepFile(path string) (data []byte, err error) {
	file := io.NopCloser(os.Stdin)
	if path != "-" {
		file, err = os.Open(path)
	}
	if err == nil {
		defer file.Close()
		data, err = yamlfile.Read(path, file)
	}
	if err != nil {
		return nil, fmt.Errorf("read the cluster file: %w", err)
	}
	redact.SecretsIn(string(data))
	t.fileContents = append(t.fileContents, data)
	return data, nil
}

// checkHostPorts returns a usage error if two of the clusters publish the same host port, and so cannot exist at the same time.
func checkHostPorts(clusters []kindcluster.Options) error {
	var taken []kindconfig.HostPort
	for _, c := range clusters {
		ports := kindconfig.HostPorts(c.Base)
		for _, p := range ports {
			if slices.ContainsFunc(taken, p.Conflicts) {
				return usage("two clusters would share host port %s; remove that hostPort or apiServerPort from the file, or use --kind-parallel 1 without --keep", p)
			}
		}
		taken = append(taken, ports...)
	}
	return nil
}

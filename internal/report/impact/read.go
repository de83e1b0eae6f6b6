package impact

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/service-conformance/conformance/internal/result/title"
)

// MaxInputSize limits all input together. kubectl prints about 1 KiB of YAML for a Service, and 2 KiB of JSON.
const MaxInputSize = 128 << 20

// Services are a user's Services, grouped by their traits.
type Services struct {
	shapes map[string]*shape
	size   int
}

type shape struct {
	traits []title.Trait
	names  []string
}

// matching returns the sorted names of the Services that meet a condition.
func (s *Services) matching(c title.Condition) (names []string) {
	for _, shape := range s.shapes {
		if c.Matches(shape.traits) {
			names = append(names, shape.names...)
		}
	}
	return sortedSet(names)
}

// Read reads the Services in files, in directories of manifests, and for the path "-" in stdin. It skips objects of other kinds.
func Read(paths []string, stdin io.Reader) (*Services, error) {
	s := &Services{shapes: map[string]*shape{}}
	for _, path := range paths {
		var err error
		if path == "-" {
			err = s.read("standard input", stdin)
		} else {
			err = s.readTree(path)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(s.shapes) == 0 {
		return nil, errors.New("found no Service; pass manifests, or the output of `kubectl get services -A -o yaml` or `helm template`")
	}
	return s, nil
}

func (s *Services) readTree(root string) error {
	if info, err := os.Stat(root); err != nil || !info.IsDir() {
		return s.readFile(root)
	}
	return fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		hidden := name != "." && entry != nil && strings.HasPrefix(entry.Name(), ".")
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", root, err)
		case hidden && entry.IsDir():
			return fs.SkipDir
		case hidden || entry.IsDir() || !slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name))):
			return nil
		}
		return s.readFile(filepath.Join(root, name))
	})
}

func (s *Services) readFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return s.read(path, file)
}

func (s *Services) read(name string, r io.Reader) error {
	data, err := io.ReadAll(io.LimitReader(transform.NewReader(r, unicode.BOMOverride(transform.Nop)), int64(MaxInputSize-s.size)+1))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if s.size += len(data); s.size > MaxInputSize {
		return fmt.Errorf("%s: the input exceeds the limit of %d MiB; pass some namespaces at a time", name, MaxInputSize>>20)
	}
	data = []byte(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))) // the decoder splits documents only at line feeds
	decoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(data), 4096)
	for n := 1; ; n++ {
		var document json.RawMessage
		if err = decoder.Decode(&document); errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = s.add(document, "")
		}
		if err != nil && bytes.Contains(data, []byte("{{")) {
			err = fmt.Errorf("%w; if this is a template, render it first, as with `helm template`", err)
		}
		if err != nil {
			return fmt.Errorf("%s: document %d: %w", name, n, err)
		}
	}
}

var coreKinds = sync.OnceValue(func() *runtime.Scheme {
	scheme := runtime.NewScheme()
	_ = corev1.AddToScheme(scheme) // it cannot fail on an empty scheme
	return scheme
})

// add adds the Services in an object or a list. The items of a ServiceList have no kind of their own.
func (s *Services) add(document json.RawMessage, defaultKind string) error {
	var object struct {
		APIVersion, Kind string
		Items            []json.RawMessage
		Spec             *struct{}
	}
	if json.Unmarshal(document, &object.Items) != nil {
		_ = json.Unmarshal(document, &object) // what is no Kubernetes object, such as a chart's values, has no kind
	}
	if cmp.Or(object.Kind, defaultKind) == "Service" && !strings.Contains(object.APIVersion, "/") { // Knative has a kind Service too
		return s.addService(document)
	}
	if object.APIVersion == "v1" && object.Spec != nil && !coreKinds().Recognizes(corev1.SchemeGroupVersion.WithKind(cmp.Or(object.Kind, defaultKind))) {
		return fmt.Errorf("v1 has no kind %.40q; if this is a Service, write kind: Service", object.Kind)
	}
	for _, item := range object.Items {
		if err := s.add(item, strings.TrimSuffix(object.Kind, "List")); err != nil {
			return err
		}
	}
	return nil
}

func (s *Services) addService(document json.RawMessage) error {
	var svc corev1.Service
	err := json.Unmarshal(document, &svc)
	name := strings.TrimPrefix(svc.Namespace+"/"+cmp.Or(svc.Name, svc.GenerateName, "(unnamed)"), "/")
	if err = cmp.Or(err, validate(&svc.Spec)); err != nil {
		return fmt.Errorf("the Service %s: %w", name, err)
	}
	traits := title.TraitsOf(&svc)
	slices.Sort(traits)
	traits = slices.Compact(traits)
	key := fmt.Sprint(traits)
	s.shapes[key] = cmp.Or(s.shapes[key], &shape{traits: traits})
	s.shapes[key].names = append(s.shapes[key].names, name)
	return nil
}

// validate refuses the values that the API server would refuse, and that would otherwise be taken for the default.
func validate(s *corev1.ServiceSpec) error {
	problems := []error{
		oneOf("type", &s.Type, "ClusterIP", "NodePort", "LoadBalancer", "ExternalName"),
		oneOf("sessionAffinity", &s.SessionAffinity, "None", "ClientIP"),
		oneOf("externalTrafficPolicy", &s.ExternalTrafficPolicy, "Cluster", "Local"),
		oneOf("internalTrafficPolicy", s.InternalTrafficPolicy, "Cluster", "Local"),
		oneOf("ipFamilyPolicy", s.IPFamilyPolicy, "SingleStack", "PreferDualStack", "RequireDualStack"),
	}
	for i := range s.Ports {
		problems = append(problems, oneOf("ports.protocol", &s.Ports[i].Protocol, "TCP", "UDP", "SCTP"))
	}
	return cmp.Or(problems...)
}

func oneOf[T ~string](field string, value *T, valid ...string) error {
	if value == nil || *value == "" || slices.Contains(valid, string(*value)) {
		return nil
	}
	return fmt.Errorf("spec.%s is %.40q; use one of %s", field, *value, strings.Join(valid, ", "))
}

package reproducer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/util/jsonpath"

	"github.com/service-conformance/conformance/internal/result/transcript"
)

// response is a recorded or replayed response, on which conditions are evaluated as a script evaluates them.
type response struct {
	*transcript.Response
	object any
	flat   map[string]string
}

func newResponse(r *transcript.Response) *response {
	decoded := &response{Response: r}
	_ = json.Unmarshal([]byte(r.Body), &decoded.object) // a body that is not JSON has no fields
	return decoded
}

// text returns the value of a subject, or "" if the response has none. Paths are evaluated by kubectl's own library.
func (r *response) text(subject string) string {
	if !strings.HasPrefix(subject, ".") {
		return r.Text(subject)
	}
	if value, ok := r.leaves()[subject]; ok {
		return value
	}
	var b strings.Builder
	path := jsonpath.New("").AllowMissingKeys(true)
	if r.object == nil || path.Parse("{"+subject+"}") != nil || path.Execute(&b, r.object) != nil {
		return ""
	}
	return b.String()
}

// plainKey matches the keys that need no escaping in a JSONPath, apart from their dots.
var plainKey = regexp.MustCompile(`^[\w./:-]+$`)

// leaves returns the strings, numbers and booleans of the body by their JSONPath.
func (r *response) leaves() map[string]string {
	if r.flat == nil {
		r.flat = map[string]string{}
		r.flatten("", r.object)
	}
	return r.flat
}

func (r *response) flatten(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for key, v := range value {
			if plainKey.MatchString(key) {
				r.flatten(path+"."+strings.ReplaceAll(key, ".", `\.`), v)
			}
		}
	case []any:
		r.flattenList(path, value)
	case nil:
	default:
		r.flat[path] = fmt.Sprint(value)
	}
}

// listKeys has the field that identifies an entry of each list whose order or length is up to the server.
var listKeys = map[string]string{"resources": ".name", "items": ".metadata.name", "managedFields": ".manager", "conditions": ".type"}

// flattenList addresses entries by their key where they have one. A list of words is one value.
func (r *response) flattenList(path string, list []any) {
	key := listKeys[keyOf(path)]
	var words []string
	for _, v := range list {
		if text, ok := v.(string); ok && kinds[keyOf(path)] == "" {
			words = append(words, text)
		} else if name := (&response{object: v}).leaves()[key]; key != "" && plainKey.MatchString(name) && !slices.Contains(words, name) {
			words = append(words, name)
		}
	}
	if len(words) == len(list) && len(list) > 0 {
		r.flat[path+"[*]"+key] = strings.Join(words, " ")
	}
	for i, v := range list {
		switch {
		case len(words) < len(list):
			r.flatten(fmt.Sprintf("%s[%d]", path, i), v)
		case key != "":
			r.flatten(fmt.Sprintf(`%s[?(@%s=="%s")]`, path, key, words[i]), v)
		}
	}
}

// meets evaluates a condition whose value has been expanded.
func (r *response) meets(c transcript.Condition) bool {
	seen := r.text(c.Subject)
	if c.Operator == transcript.Is || c.Operator == transcript.IsNot {
		return (seen == c.Value) == (c.Operator == transcript.Is)
	}
	matched, err := regexp.MatchString(c.Value, seen)
	return err == nil && matched == (c.Operator == transcript.Matches)
}

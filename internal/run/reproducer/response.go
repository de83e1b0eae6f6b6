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

// response is a recorded or replayed API response. Its methods evaluate conditions in the same way as the generated script.
type response struct {
	*transcript.Response
	object    any
	leafCache map[string]string
}

func newResponse(r *transcript.Response) *response {
	decoded := &response{Response: r}
	_ = json.Unmarshal([]byte(r.Body), &decoded.object) // a body that is not JSON has no fields
	return decoded
}

// textOf returns the value of subject (a JSONPath, the status or a header), or "" if it is absent. It uses kubectl's JSONPath library.
func (r *response) textOf(subject string) string {
	if !strings.HasPrefix(subject, ".") {
		return r.Text(subject)
	}
	if value, ok := r.leafValues()[subject]; ok {
		return value
	}
	var b strings.Builder
	path := jsonpath.New("").AllowMissingKeys(true)
	if r.object == nil || path.Parse("{"+subject+"}") != nil || path.Execute(&b, r.object) != nil {
		return ""
	}
	return b.String()
}

// plainKeyPattern matches the keys that need no escaping in a JSONPath, apart from their dots.
var plainKeyPattern = regexp.MustCompile(`^[\w./:-]+$`)

// leafValues returns the strings, numbers and booleans of the body, keyed by JSONPath.
func (r *response) leafValues() map[string]string {
	if r.leafCache == nil {
		r.leafCache = map[string]string{}
		r.flatten("", r.object)
	}
	return r.leafCache
}

func (r *response) flatten(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for key, v := range value {
			if plainKeyPattern.MatchString(key) {
				r.flatten(path+"."+strings.ReplaceAll(key, ".", `\.`), v)
			}
		}
	case []any:
		r.flattenList(path, value)
	case nil:
	default:
		r.leafCache[path] = fmt.Sprint(value)
	}
}

// keyFieldByList maps each list whose order or length the server may choose to the field that identifies its entries.
var keyFieldByList = map[string]string{"resources": ".name", "items": ".metadata.name", "managedFields": ".manager", "conditions": ".type"}

// flattenList adds a list's entries to leafCache, selected by their keyFieldByList field or by index. A list of strings, except clusterIPs, becomes one joined value.
func (r *response) flattenList(path string, list []any) {
	key := keyFieldByList[lastKeyOf(path)]
	var words []string
	for _, v := range list {
		if text, ok := v.(string); ok && kindByField[lastKeyOf(path)] == "" {
			words = append(words, text)
		} else if name := (&response{object: v}).leafValues()[key]; key != "" && plainKeyPattern.MatchString(name) && !slices.Contains(words, name) {
			words = append(words, name)
		}
	}
	if len(words) == len(list) && len(list) > 0 {
		r.leafCache[path+"[*]"+key] = strings.Join(words, " ")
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

// meetsCondition reports whether the response satisfies c, whose value must have no placeholders left.
func (r *response) meetsCondition(c transcript.Condition) bool {
	seen := r.textOf(c.Subject)
	if c.Operator == transcript.Is || c.Operator == transcript.IsNot {
		return (seen == c.Value) == (c.Operator == transcript.Is)
	}
	matched, err := regexp.MatchString(c.Value, seen)
	return err == nil && matched == (c.Operator == transcript.Matches)
}

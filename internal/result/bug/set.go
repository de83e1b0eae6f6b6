package bug

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Set is a sorted set of words. It is a string, so that the types that contain it stay comparable. In a file it is a list or a single value.
type Set string

const separator = "\n"

// SetOf returns the set of the words that are not empty.
func SetOf[T ~string](words ...T) Set {
	all := make([]string, 0, len(words))
	for _, w := range words {
		for word := range strings.SplitSeq(string(w), separator) {
			if word != "" {
				all = append(all, word)
			}
		}
	}
	slices.Sort(all)
	return Set(strings.Join(slices.Compact(all), separator))
}

// List returns the words in order.
func (s Set) List() []string {
	return strings.FieldsFunc(string(s), func(r rune) bool { return r == '\n' })
}

// Has reports whether the set contains a word.
func (s Set) Has(word string) bool {
	for w := range strings.SplitSeq(string(s), separator) {
		if w == word && w != "" {
			return true
		}
	}
	return false
}

func (s Set) isEmptyOrHas(word string) bool { return s == "" || s.Has(word) }

// MarshalJSON implements json.Marshaler.
func (s Set) MarshalJSON() ([]byte, error) { return json.Marshal(s.List()) }

// UnmarshalJSON implements json.Unmarshaler. It rejects an empty list, which a user would read as "none" although an empty Set matches anything.
func (s *Set) UnmarshalJSON(data []byte) error {
	var items []json.RawMessage
	if json.Unmarshal(data, &items) != nil || len(items) == 0 {
		items = []json.RawMessage{data}
	}
	words := make([]string, len(items))
	for i, item := range items {
		words[i] = scalarText(item)
		if words[i] == "" {
			return fmt.Errorf("json: found %.60s where a value or a list of values belongs; fill in the field or omit it", data)
		}
	}
	*s = SetOf(words...)
	return nil
}

// scalarText returns a JSON number, Boolean or one-line string as text, and "" for anything else.
func scalarText(data []byte) string {
	var value any
	_ = json.Unmarshal(data, &value) // on error, value stays nil
	switch v := value.(type) {
	case bool, float64:
		return string(data)
	case string:
		if !strings.Contains(v, separator) {
			return v
		}
	}
	return ""
}

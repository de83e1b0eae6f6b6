package title

import (
	"regexp"
	"strings"
)

// The title of a check says what a correct implementation does, and starts with a verb in the third person.
var (
	// laterVerbPattern matches a second verb of the same subject. It lists no verb that titles also use as a noun or with another subject.
	laterVerbPattern = regexp.MustCompile(`(?:,| and| or| but|, then) (?:accepts|adds|allocates|annotates|applies|deduplicates|deletes|downgrades|drops|` +
		`expires|falls|keeps|leaves|lets|marks|` +
		`preserves|rejects|releases|removes|replaces|reserves|restores|resumes|returns|reverts|routes|stops|stores|uses|warns) `)
	concessions = strings.NewReplacer(", even if ", " if ", " even if ", " if ", ", even when ", " when ", " even when ", " when ", ", even with ", " with ",
		", even after ", " after ", ", or does not, as declared", " as declared")
	quantifiers = strings.NewReplacer(" no connection ", " connections ", " no new connection ", " new connections ", " no Service an ", " a Service an ",
		" no part ", " part ", " no address ", " an address ", " no Service ", " a Service ", " no warning ", " a warning ", " no watch event ", " a watch event ",
		" no default ", " a default ", " no SRV record ", " an SRV record ", " no ", " ", " neither Local ", " a Local ")
)

// negate turns the title of a check into what an implementation does that fails the check. It returns "" if the title does not start with a verb.
func negate(title string, accepted bool) string {
	title = concessions.Replace(title)
	verb, rest, _ := strings.Cut(title, " ")
	second, tail, _ := strings.Cut(rest, " ")
	compound := laterVerbPattern.MatchString(title)
	switch {
	case verb == "does" && second == "not":
		verb, rest, _ = strings.Cut(tail, " ")
		if other, ok := strings.CutPrefix(rest, "or "); ok {
			second, tail, _ = strings.Cut(other, " ")
			rest = "or " + thirdPerson(second) + " " + tail
		}
		return thirdPerson(verb) + " " + laterVerbPattern.Split(rest, 2)[0]
	case verb == "never":
		return rest
	case strings.Contains(title, " nor ") && !compound, verb == "neither":
		return strings.NewReplacer("neither ", "", " nor ", " or ").Replace(title)
	case verb == "silently":
		return "does not silently " + infinitive(second) + " " + tail
	case !strings.HasSuffix(strings.TrimSuffix(verb, ","), "s"):
		return ""
	case !compound && (second == "no" || second == "neither"):
		return verb + quantifiers.Replace(" "+rest)
	case !compound && verb == "sends" && strings.Contains(rest, " only to "):
		return "does not limit " + strings.Replace(rest, " only to ", " to ", 1)
	case !compound && verb == "rejects" && accepted:
		return "accepts " + rest
	}
	verb, comma := strings.CutSuffix(verb, ",")
	if rest = " " + rest; comma {
		rest = "," + rest
	}
	rest = laterVerbPattern.ReplaceAllStringFunc(rest, func(found string) string {
		return strings.Replace(infinitive(strings.TrimSuffix(found, " ")), " but ", " and ", 1) + " "
	})
	if compound {
		return "fails to " + infinitive(verb) + rest
	}
	return "does not " + infinitive(verb) + rest
}

var sibilantPattern = regexp.MustCompile(`(ss|sh|ch|x)(es)?$`)

func infinitive(verb string) string {
	if stem, ok := strings.CutSuffix(verb, "ies"); ok {
		return stem + "y"
	}
	if sibilantPattern.MatchString(verb) {
		return strings.TrimSuffix(verb, "es")
	}
	return strings.TrimSuffix(verb, "s")
}

func thirdPerson(verb string) string {
	if stem, ok := strings.CutSuffix(verb, "y"); ok {
		return stem + "ies"
	}
	if sibilantPattern.MatchString(verb) {
		return verb + "es"
	}
	return verb + "s"
}

package legacy

import (
	"fmt"
	"regexp"
	"testing"
)

func TestABaselineSymptomKeepsTheStatusButNotNamesAndAddresses(t *testing.T) {
	for _, format := range []string{"expected the request to be rejected with 422 Invalid observed POST /%s %s", "create: POST /%s %s"} {
		symptom := regexp.MustCompile(symptomOf(fmt.Sprintf(format, "10.96.0.7", "201 Created")))
		if !symptom.MatchString(fmt.Sprintf(format, "10.96.3.9", "201 Created")) || symptom.MatchString(fmt.Sprintf(format, "10.96.0.7", "500 InternalError")) {
			t.Errorf("%q has the symptom %s", format, symptom)
		}
	}
}

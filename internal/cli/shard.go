package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/environment"
)

// completionIndexEnvVar is the environment variable with the zero-based index of a pod in an Indexed Job.
const completionIndexEnvVar = "JOB_COMPLETION_INDEX"

// parseShard parses text, the value of --shard. index is the value of $JOB_COMPLETION_INDEX.
func parseShard(text, index string) (s environment.Shard, err error) {
	first, of, _ := strings.Cut(text, "/")
	if s.Of, err = strconv.Atoi(of); err != nil || s.Of < 1 {
		return s, fmt.Errorf("expected NUMBER/TOTAL, such as 1/3, or index/3 in an Indexed Job")
	}
	if first != "index" {
		if s.Index, err = strconv.Atoi(first); err != nil || s.Index < 1 || s.Index > s.Of {
			return s, fmt.Errorf("must be between 1/%d and %d/%d", s.Of, s.Of, s.Of)
		}
		return s, nil
	}
	if index == "" {
		return s, fmt.Errorf("%s is not set; outside an Indexed Job, specify the shard number, such as 1/%d", completionIndexEnvVar, s.Of)
	}
	if s.Index, err = strconv.Atoi(index); err != nil || s.Index < 0 || s.Index >= s.Of {
		return s, fmt.Errorf("%s is %q but must be between 0 and %d: the Job must have %d completions", completionIndexEnvVar, index, s.Of-1, s.Of)
	}
	s.Index++
	return s, nil
}

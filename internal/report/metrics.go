package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/result"
)

// consistencyBuckets are the upper bounds of the histogram of times to consistency, in seconds.
var consistencyBuckets = []float64{0.1, 0.25, 0.5, 1, 2, 5, 10, 20, 30, 60}

// Metrics renders the verdicts, durations and times to consistency as OpenMetrics text
// (https://prometheus.io/docs/specs/om/open_metrics_spec/). Every sample is labeled with the implementation, to keep runs apart. The text
// avoids the info type, so it is also valid in Prometheus' older format, which node_exporter and the Pushgateway read.
func (r *Report) Metrics() ([]byte, error) {
	submitted := *cmp.Or(r.Submitter, &Submitter{})
	if isReference(&r.Candidate) { // as in the report's title, do not credit a submitted project with the reference's results
		submitted.Project, submitted.Version = "", ""
	}
	m := metricsWriter{commonLabels: []string{
		"control_plane", r.Candidate.Implementation, "control_plane_version", r.Candidate.Version, "data_plane", r.Candidate.DataPlane.Name, "data_plane_version", r.Candidate.DataPlane.Version,
		"proxy_mode", r.Candidate.ProxyMode, "tier", r.Candidate.Tier, "project", submitted.Project, "project_version", submitted.Version, "variant", submitted.Variant,
	}}
	m.writeFamily("conformance_run_info", "gauge", "", "The run, with its verdict and the version of the suite.")
	o := r.Overview()
	m.writeSample("conformance_run_info", 1, "verdict", string(o.Verdict), "suite", r.SuiteVersion, "subject", o.Subject, "scope", o.ShortScope, "catalogue", o.Catalogue)
	m.writeFamily("conformance_run_seconds", "gauge", "seconds", "Duration of the run.")
	m.writeSample("conformance_run_seconds", r.TotalSeconds())
	m.writeFamily("conformance_run_timestamp_seconds", "gauge", "seconds", "Start of the run, in Unix time.")
	m.writeSample("conformance_run_timestamp_seconds", float64(r.Started.Unix()))
	m.writeCounts("conformance_requirements", "Requirements by verdict.", r.Summary.Requirements)
	m.writeCounts("conformance_checks", "Checks by verdict.", r.Summary.Checks)

	m.writeFamily("conformance_suite_check_seconds", "gauge", "seconds", "Sum of the durations of the checks of a suite, which may run at the same time.")
	bySuite := map[string]float64{}
	for i := range r.Checks {
		bySuite[r.Checks[i].Suite] += r.Checks[i].Seconds
	}
	for _, suite := range slices.Sorted(maps.Keys(bySuite)) {
		m.writeSample("conformance_suite_check_seconds", bySuite[suite], "suite", suite)
	}
	m.writeFamily("conformance_requirement_met", "gauge", "", "1 if the requirement is met or a known deviation, 0 if it is not met, blocked or inconclusive; absent if it was not tested or does not apply.")
	for _, v := range r.Requirements {
		if v.isUntestedOrInapplicable() {
			continue
		}
		met := 0.0
		if v.Verdict == result.Conformant || v.KnownDeviation {
			met = 1
		}
		m.writeSample("conformance_requirement_met", met, "requirement", string(v.ID), "level", string(v.Level), "verdict", v.Words())
	}
	m.writeConsistencyHistogram(r)
	m.output.WriteString("# EOF\n")
	return []byte(m.output.String()), nil
}

type metricsWriter struct {
	output       strings.Builder
	commonLabels []string
}

func (m *metricsWriter) writeFamily(name, kind, unit, help string) {
	fmt.Fprintf(&m.output, "# TYPE %s %s\n", name, kind)
	if unit != "" {
		fmt.Fprintf(&m.output, "# UNIT %s %s\n", name, unit)
	}
	fmt.Fprintf(&m.output, "# HELP %s %s\n", name, help)
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func (m *metricsWriter) writeSample(name string, value float64, labels ...string) {
	all := slices.Concat(m.commonLabels, labels)
	m.output.WriteString(name)
	for i := 0; i < len(all); i += 2 {
		sign := ","
		if i == 0 {
			sign = "{"
		}
		fmt.Fprintf(&m.output, `%s%s="%s"`, sign, all[i], labelEscaper.Replace(strings.ToValidUTF8(all[i+1], "�")))
	}
	fmt.Fprintf(&m.output, "} %s\n", strconv.FormatFloat(value, 'g', -1, 64))
}

func (m *metricsWriter) writeCounts(name, help string, c Counts) {
	m.writeFamily(name, "gauge", "", help)
	for _, v := range []struct {
		verdict string
		n       int
	}{
		{"conformant", c.Conformant}, {"non-conformant", c.Unexcused()}, {"known deviation", c.KnownDeviations},
		{"unknown", c.Unknown}, {"not judged", c.NotJudged}, {"not applicable", c.NotApplicable},
	} {
		m.writeSample(name, float64(v.n), "verdict", v.verdict)
	}
}

// writeConsistencyHistogram writes the histogram of the time that the data plane took to apply changes.
func (m *metricsWriter) writeConsistencyHistogram(r *Report) {
	const name = "conformance_time_to_consistency_seconds"
	var sum float64
	times := r.consistencySeconds()
	n, under := len(times), make([]int, len(consistencyBuckets))
	for _, seconds := range times {
		sum += seconds
		for b, bound := range consistencyBuckets {
			if seconds <= bound {
				under[b]++
			}
		}
	}
	if n == 0 {
		return
	}
	m.writeFamily(name, "histogram", "seconds", "Time until a change was visible to every probed client.")
	for b, bound := range consistencyBuckets {
		m.writeSample(name+"_bucket", float64(under[b]), "le", formatBound(bound))
	}
	m.writeSample(name+"_bucket", float64(n), "le", "+Inf")
	m.writeSample(name+"_sum", sum)
	m.writeSample(name+"_count", float64(n))
}

// formatBound formats a bucket bound in OpenMetrics' canonical form, which has a decimal point.
func formatBound(bound float64) string {
	text := strconv.FormatFloat(bound, 'f', -1, 64)
	if !strings.Contains(text, ".") {
		text += ".0"
	}
	return text
}

package agent

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"regexp"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// ConfigVariable is the environment variable that holds the Config of an agent, as JSON.
const ConfigVariable = "CONFORMANCE_AGENT"

// Config is the configuration that an agent receives when its pod is created.
type Config struct {
	// TokenDigest is the digest of the token that control requests, except the kubelet's probes, must carry in
	// TokenHeader. It is a digest so that permission to read Pods is not enough to control an agent.
	TokenDigest string `json:"tokenDigest"`
	// Pod is the identity that the backends report in their responses.
	Pod candidate.PodName `json:"pod"`
	// Ports are the ports that the backends listen on. If there are none, the pod is only a client.
	Ports []candidate.PodPort `json:"ports,omitempty"`
	// Control is the TCP port of the control server, on all addresses of the pod.
	Control int `json:"control"`
	// Outside is set for an agent outside the cluster. It maps each gateway node to the source addresses of its clients.
	// The host's routes send traffic from those addresses to that node.
	Outside map[string][]netip.Addr `json:"outside,omitempty"`
	// Unready makes PathReadyz return 503 until a PathReady request changes it.
	Unready bool `json:"unready,omitempty"`
}

// TokenDigest is the digest of a token: its SHA-256 in hexadecimal digits, as `printf %s TOKEN | sha256sum` shows it.
func TokenDigest(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

var digestPattern = regexp.MustCompile("^[0-9a-f]{64}$")

// ParseConfig parses and validates the value of ConfigVariable.
func ParseConfig(text string) (Config, error) {
	if text == "" {
		return Config{}, errors.New("it is not set; this command only runs in pods created by `conformance run`")
	}
	var c Config
	if err := decodeStrict([]byte(text), &c); err != nil {
		return Config{}, err
	}
	return c, c.validate()
}

func (c *Config) validate() error {
	var problems []error
	problem := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	if !digestPattern.MatchString(c.TokenDigest) {
		problem("tokenDigest: the SHA-256 of a token is needed, 64 lower-case hexadecimal digits, or everybody in the cluster could command this pod")
	}
	if c.Pod.Namespace == "" || c.Pod.Name == "" {
		problem("pod: the namespace and the name of the pod are needed")
	}
	if !isValidPort(c.Control) {
		problem("control: %d is no port; name one from 1 to 65535", c.Control)
	}
	taken := map[candidate.PodPort]string{{Protocol: corev1.ProtocolTCP, Number: c.Control}: "control"}
	for i, p := range c.Ports {
		field := fmt.Sprintf("ports[%d]", i)
		switch p.Protocol {
		case corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP:
		default:
			problem("%s: protocol %q is none of TCP, UDP and SCTP", field, p.Protocol)
		}
		if !isValidPort(p.Number) {
			problem("%s: %d is no port; name one from 1 to 65535", field, p.Number)
		}
		key := candidate.PodPort{Protocol: p.Protocol, Number: p.Number}
		if other := taken[key]; other != "" {
			problem("%s: %d/%s is taken by %s", field, p.Number, p.Protocol, other)
		}
		taken[key] = field
	}
	return errors.Join(problems...)
}

func isValidPort(number int) bool { return number >= 1 && number <= 65535 }

// decodeStrict parses exactly one JSON value. An unknown field is an error, because it means that the sender is a different version of this program.
func decodeStrict(data []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return fmt.Errorf("malformed JSON: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("malformed JSON: unexpected data after the value")
	}
	return nil
}

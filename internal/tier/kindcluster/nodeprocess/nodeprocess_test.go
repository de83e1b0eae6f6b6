package nodeprocess

import (
	"strings"
	"testing"
)

var sampleSnapshotOutput = strings.Join([]string{
	`{"status": {"mounts": [{"containerPath": "/opt/etc", "hostPath": "/b"}, {"containerPath": "/opt", "hostPath": "/a"}, {"containerPath": "/dev/termination-log", "hostPath": "/c"}]}}`,
	"/opt/mine (deleted)", "/work", "3", "kube-apiserver", "serve", "--v=2", "MODE=a $b", "GOGC=50", "",
}, "\x00")

func TestACopyHasTheBinaryFilesAndEnvironmentOfTheOriginal(t *testing.T) {
	s, err := parseSnapshot(sampleSnapshotOutput, "/snap")
	if err != nil {
		t.Fatal(err)
	}
	const want = "ctr -n k8s.io run -d --net-host --log-uri file:///log --cwd /work --env 'MODE=a $b' --env GOGC=50" +
		" --mount type=bind,src=/a,dst=/opt,options=rbind:ro --mount type=bind,src=/b,dst=/opt/etc,options=rbind:ro" +
		" --mount type=bind,src=/snap/binary,dst=/opt/mine,options=rbind:ro --rootfs /snap/rootfs copy /opt/mine serve --v=2"
	if got := s.Command("copy", "/log", s.Args); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func FuzzParse(f *testing.F) {
	for _, out := range []string{sampleSnapshotOutput, "", "{}\x00/a\x00/\x009\x00a\x00", "{}\x00\x00\x000\x00"} {
		f.Add(out)
	}
	f.Fuzz(func(t *testing.T, out string) {
		if s, err := parseSnapshot(out, "/snap"); err == nil && s.mounts[len(s.mounts)-1] != (Mount{"/snap/binary", s.Executable}) {
			t.Errorf("a copy would not run the original's binary: %+v", s)
		}
	})
}

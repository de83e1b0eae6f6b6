package nodebinaries

import (
	"bytes"
	"crypto/sha256"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func fakeELFBinary(machine elf.Machine, segment elf.ProgType) []byte {
	header := elf.Header64{Type: uint16(elf.ET_EXEC), Machine: uint16(machine), Version: 1, Phoff: 64, Ehsize: 64, Phentsize: 56, Phnum: 1}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	var file bytes.Buffer
	binary.Write(&file, binary.LittleEndian, header)
	binary.Write(&file, binary.LittleEndian, elf.Prog64{Type: uint32(segment)})
	return file.Bytes()
}

func TestOnlyBinariesThatTheNodesCanRunAreAccepted(t *testing.T) {
	static := fakeELFBinary(elf.EM_X86_64, elf.PT_LOAD)
	for _, c := range []struct {
		file    string
		content []byte
		want    string
	}{
		{APIServer, static, ""},
		{Proxy, static, ""},
		{"kubectl", static, "contains none of kube-apiserver"},
		{APIServer + "/main.go", nil, "not a regular file"},
		{APIServer, fakeELFBinary(elf.EM_AARCH64, elf.PT_LOAD), "is for arm64, but the nodes run on amd64"},
		{Proxy, fakeELFBinary(elf.EM_X86_64, elf.PT_INTERP), "dynamically linked"},
		{Proxy, []byte("#!/bin/sh\nexec something else\n"), "not a Linux executable"},
		{Proxy, nil, "not a Linux executable"},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, c.file)
		os.MkdirAll(filepath.Dir(path), 0o700)
		if err := os.WriteFile(path, c.content, 0o600); err != nil { // not executable, like a binary downloaded from CI
			t.Fatal(err)
		}
		found, err := Find(dir)
		if err == nil {
			if want := (Binary{c.file, path, fmt.Sprintf("sha256:%x", sha256.Sum256(c.content))}); len(found) != 1 || found[0] != want {
				t.Fatalf("got %v, want %v", found, want)
			}
			err = found[0].Check("amd64")
		}
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.file, err, c.want)
		}
	}
}

package isolation

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// A guest is a User-mode Linux virtual machine that uses the host's file system. Its kernel, Debian's user-mode-linux,
// runs as a process and has IPVS and SCTP. The lab boots a guest if the host's kernel lacks what a run needs. This program
// is the guest's init process (GuestMain), and re-executes itself there with its original arguments.

// guestKernelBinary is the User-mode Linux executable, looked up in PATH. guestModulesDir is where Debian's package installs its
// kernel modules, which modprobe loads in the guest.
const (
	guestKernelBinary = "linux.uml"
	guestModulesDir   = "/usr/lib/uml/modules"
	modprobePath      = "/sbin/modprobe"
)

// guestInitArg is the command-line argument that makes this program act as the init process of a User-mode Linux guest.
const guestInitArg = "lab-guest-init"

// guestMode is the value of CONFORMANCE_LAB_ISOLATED in a User-mode Linux guest.
const guestMode = "guest"

// InGuest reports whether this process runs in a User-mode Linux guest.
func InGuest() bool { return os.Getenv(Variable) == guestMode }

// guestMemoryMiB is the guest's memory limit in MiB. Only the pages that it touches use host memory.
const guestMemoryMiB = 6144

// guestGoEnv limits the memory of Go programs in the guest, unless the user sets these variables. User-mode Linux needs one host mapping per
// page, and kills a process that reaches vm.max_map_count. By default that happens at 256 MiB, which an API server would reach after about 170
// checks.
var guestGoEnv = map[string]string{"GOGC": "50", "GOMEMLIMIT": "150MiB"}

// guestJob is the command to run in the guest. It is passed in a file that host and guest both see.
type guestJob struct {
	Args []string `json:"args"`
	Env  []string `json:"env"`
	Dir  string   `json:"dir"`  // the working directory
	Home string   `json:"home"` // the guest's scratch directory
}

// NeedsGuest reports whether a proxy needs IPVS and the host's kernel lacks it.
func NeedsGuest(usesIPVS bool) bool { return usesIPVS && !KernelHasIPVS() }

// RunInGuest re-executes this program with the same arguments in a guest, and returns its exit code. It forwards
// interrupts. The guest dies with this process.
func RunInGuest(signals <-chan os.Signal) (code int, err error) {
	kernel, err := exec.LookPath(guestKernelBinary)
	if err != nil {
		return 0, fmt.Errorf("this kernel has no IPVS: load the ip_vs module or install user-mode-linux (Debian: apt-get install user-mode-linux kmod ipvsadm ipset)")
	}
	if _, err := os.Stat(guestModulesDir); err == nil && exec.Command(modprobePath, "--version").Run() != nil { // a custom kernel may need no modules
		return 0, fmt.Errorf("user-mode-linux needs %s to load IPVS: install it (Debian: apt-get install kmod)", modprobePath)
	}
	dir, err := scratch.New("guest")
	if err != nil {
		return 0, err
	}
	defer dir.Remove()
	scratchDir := dir.Path
	if err := prepareGuest(scratchDir); err != nil {
		return 0, err
	}
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	// Since Linux 6.16, seccomp can intercept the guest's system calls, about twice as fast as ptrace. Older kernels do
	// not recognize the option.
	cmd := exec.Command(kernel, fmt.Sprintf("mem=%dM", guestMemoryMiB), "seccomp=auto", "root=/dev/root", "rootfstype=hostfs", "rootflags=/", "rw", "quiet", "loglevel=1",
		"hostname=guest", "con=null", "con0=fd:0,fd:1", "init="+self, "--", guestInitArg, filepath.Join(scratchDir, "job.json"))
	cmd.Env = append(os.Environ(), "TMPDIR="+guestMemoryDir(scratchDir))
	// To interrupt the guest, this process writes a line to its console.
	input, err := cmd.StdinPipe()
	if err != nil {
		return 0, err
	}
	cmd.Stdout = os.Stdout
	var stderr strings.Builder
	cmd.Stderr = &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := process.OnSpawner(func() error { return startPinnedToOneCPU(cmd.Start) }); err != nil {
		return 0, fmt.Errorf("start user-mode-linux: %w", err)
	}
	over := make(chan struct{})
	defer close(over)
	go func() {
		for {
			select {
			case <-signals:
				fmt.Fprintln(input, "interrupt")
			case <-over:
				return
			}
		}
	}()
	ended := cmd.Wait()
	b, err := os.ReadFile(filepath.Join(scratchDir, "exit"))
	if err != nil {
		return 0, fmt.Errorf("user-mode-linux exited before the run finished (%w)%s: %s", ended, amxHint(), strings.TrimSpace(stderr.String()))
	}
	if _, err := fmt.Sscan(string(b), &code); err != nil {
		return 0, fmt.Errorf("the guest reported the invalid exit code %q", b)
	}
	return code, nil
}

// startPinnedToOneCPU starts the guest kernel and its children on a single host CPU. This loses no parallelism, because each guest system call
// switches between two host processes that never run at once. A switch across CPUs takes about three times as long on an idle host, and thirty
// times as long on a busy host.
func startPinnedToOneCPU(start func() error) error {
	var all, one unix.CPUSet
	if err := unix.SchedGetaffinity(0, &all); err != nil {
		return start()
	}
	for cpu, left := 0, all.Count(); left > 0; cpu++ {
		if !all.IsSet(cpu) {
			continue
		}
		left--
		if left == 0 { // use the last CPU, because the first often handles interrupts
			one.Set(cpu)
		}
	}
	if err := unix.SchedSetaffinity(0, &one); err != nil {
		return start()
	}
	defer func() { _ = unix.SchedSetaffinity(0, &all) }() // restores this thread's affinity
	return start()
}

// guestMemoryDir returns the directory for the unlinked file that backs the guest's memory. It prefers /dev/shm if there
// is room, because writeback to a disk occasionally stalls the guest.
func guestMemoryDir(scratchDir string) string {
	const shared = "/dev/shm"
	var fs unix.Statfs_t
	if err := unix.Statfs(shared, &fs); err != nil || fs.Flags&unix.ST_NOEXEC != 0 || fs.Bavail*uint64(fs.Bsize) < guestMemoryMiB<<20 {
		return scratchDir
	}
	return shared
}

// prepareGuest writes the guestJob file to scratchDir, and creates the directory layout in which modprobe finds the kernel modules.
func prepareGuest(scratchDir string) error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	env := append(os.Environ(), Variable+"="+guestMode, "TMPDIR="+filepath.Join(scratchDir, "tmp"))
	for name, value := range guestGoEnv {
		if os.Getenv(name) == "" {
			env = append(env, name+"="+value)
		}
	}
	if !isTerminal(os.Stdout) {
		env = append(env, "TERM=dumb") // the guest's console always looks like a terminal
	}
	job, err := json.Marshal(guestJob{Args: os.Args[1:], Env: env, Dir: dir, Home: scratchDir})
	if err != nil {
		return err
	}
	script := fmt.Sprintf("#!/bin/sh\nexec %s -d %s \"$@\"\n", modprobePath, scratchDir)
	return errors.Join(
		os.WriteFile(filepath.Join(scratchDir, "job.json"), job, 0o600),
		os.WriteFile(filepath.Join(scratchDir, "modprobe"), []byte(script), 0o700),
		os.Mkdir(filepath.Join(scratchDir, "tmp"), 0o700),
		os.MkdirAll(filepath.Join(scratchDir, "lib"), 0o700),
		os.Symlink(guestModulesDir, filepath.Join(scratchDir, "lib", "modules")),
	)
}

func isTerminal(f *os.File) bool {
	_, err := unix.IoctlGetTermios(int(f.Fd()), unix.TCGETS)
	return err == nil
}

// GuestMain acts as init if this is a guest's first process: it prepares the system, runs the job, saves the exit code
// and powers off. In any other process it does nothing.
func GuestMain() {
	// The kernel passes its unrecognized boot parameters to init as extra arguments, so guestInitArg can be at any position.
	i := slices.Index(os.Args, guestInitArg)
	if os.Getpid() != 1 || i < 0 || i+1 >= len(os.Args) {
		return
	}
	job := os.Args[i+1]
	code, err := runGuest(job)
	if err != nil {
		fmt.Fprintln(os.Stderr, "guest:", err)
		code = 70
	}
	_ = os.WriteFile(filepath.Join(filepath.Dir(job), "exit"), fmt.Append(nil, code), 0o600)
	unix.Sync()
	_ = os.WriteFile("/proc/sys/kernel/printk", []byte("0"), 0) // keep the kernel's shutdown messages out of the output
	_ = unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
}

// guestKernelModules are loaded when the guest boots, because the kernel does not load them on demand for a process in the lab's namespaces.
var guestKernelModules = []string{
	"bridge", "veth", "dummy", "nf_conntrack", "nf_conntrack_netlink", "ip_tables", "ip6_tables", "iptable_nat", "iptable_filter", "iptable_mangle", "ip6table_nat", "ip6table_filter", "ip6table_mangle",
	"nf_tables", "nft_compat", "nft_chain_nat", "nft_ct", "nft_masq", "nft_nat", "nft_reject", "nft_reject_ipv4", "nft_reject_ipv6", "nft_fib", "nft_fib_ipv4", "nft_fib_ipv6", "nft_numgen", "nft_hash",
	"xt_addrtype", "xt_comment", "xt_conntrack", "xt_mark", "xt_MASQUERADE", "xt_nat", "xt_multiport", "xt_recent", "xt_set", "xt_statistic", "xt_tcpudp", "xt_ipvs", "xt_physdev", "xt_u32",
	"ipt_REJECT", "ip6t_REJECT", "ip_set", "ip_set_bitmap_port", "ip_set_hash_ip", "ip_set_hash_net", "ip_set_hash_ipport", "ip_set_hash_ipportip", "ip_set_hash_ipportnet",
	"ip_vs", "ip_vs_rr", "ip_vs_wrr", "ip_vs_lc", "ip_vs_dh", "ip_vs_sh", "ip_vs_sed", "ip_vs_nq", "crc-ccitt", "ipv6", "udp_tunnel", "ip6_udp_tunnel", "sctp", "nfnetlink_acct", "xt_nfacct",
}

func runGuest(path string) (int, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	var job guestJob
	if err := json.Unmarshal(content, &job); err != nil {
		return 0, err
	}
	for _, m := range []struct{ source, target, kind string }{
		{"proc", "/proc", "proc"}, {"sysfs", "/sys", "sysfs"}, {"tmpfs", filepath.Join(job.Home, "tmp"), "tmpfs"},
	} {
		if err := unix.Mount(m.source, m.target, m.kind, 0, ""); err != nil {
			return 0, fmt.Errorf("mount %s: %w", m.target, err)
		}
	}
	// Tell the kernel which modprobe to run. The sysctl is missing if the kernel has no module support, and then no module needs loading.
	if err := os.WriteFile("/proc/sys/kernel/modprobe", []byte(filepath.Join(job.Home, "modprobe")), 0); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	_ = unix.Sethostname([]byte("guest"))
	setConsoleRaw()
	for _, m := range guestKernelModules {
		_ = exec.Command(modprobePath, "-q", "-d", job.Home, m).Run() // a module may be built in, or missing from this kernel
	}
	if !KernelHasIPVS() {
		return 0, fmt.Errorf("this kernel has no IPVS, and %s has no IPVS modules: use Debian's user-mode-linux package, or build a kernel with fixtures/user-mode-linux.config", guestModulesDir)
	}
	cmd := exec.Command("/proc/self/exe", job.Args...)
	cmd.Env, cmd.Dir = job.Env, job.Dir
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	go func() {
		for in := bufio.NewReader(os.Stdin); ; {
			if _, err := in.ReadString('\n'); err != nil {
				return
			}
			_ = cmd.Process.Signal(os.Interrupt)
		}
	}()
	err = cmd.Wait()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return exit.ExitCode(), nil
	}
	return 0, err
}

// setConsoleRaw turns off the console's echo, signals and output processing, which the host's terminal already handles.
func setConsoleRaw() {
	t, err := unix.IoctlGetTermios(0, unix.TCGETS)
	if err != nil {
		return
	}
	t.Oflag &^= unix.OPOST
	t.Lflag &^= unix.ECHO | unix.ISIG
	_ = unix.IoctlSetTermios(0, unix.TCSETS, t)
}

// amxHint returns a hint for a guest that did not start, or "". Old User-mode Linux kernels cannot save the registers of CPUs with Intel AMX.
func amxHint() string {
	if b, err := os.ReadFile("/proc/cpuinfo"); err == nil && strings.Contains(string(b), " amx_tile") {
		return "; Debian 12's user-mode-linux 6.1 does not start on CPUs with AMX, such as this one: use another machine"
	}
	return ""
}

// Command pack builds the files and packages that users install. The Makefile runs it from the root
// of the repository.
//
//	pack -tree DIR    writes the files for this machine, with install.sh
//	pack -out DIR     writes a .deb, .rpm, .tar.gz and image for each architecture, and SHA256SUMS
//
// Builds are reproducible: the same sources and the same Go version produce identical bytes. No
// timestamp, file owner, permission or path from the build machine is included in the output.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}

// release holds what the results of all architectures share.
type release struct {
	version string
	date    time.Time // of every file
	// goTool and nfpm are the programs to run. work is a temporary directory.
	goTool, nfpm, work string
	maintainer         string
	// reproducible is true for packages. A tree for this machine is compiled as by make build, so that
	// it shares the build cache.
	reproducible bool
	// shared are the files that are the same on all platforms, below the prefix.
	shared []file
}

func run(ctx context.Context) (err error) {
	var r release
	tree := flag.String("tree", "", "write the files for this machine into `DIR`")
	out := flag.String("out", "", "write the packages into `DIR`")
	arches := flag.String("arches", "amd64 arm64", "the architectures to build packages for")
	flag.StringVar(&r.goTool, "go", "go", "the go `PROGRAM` to run")
	flag.StringVar(&r.nfpm, "nfpm", "nfpm", "the nfpm `PROGRAM` to run")
	flag.StringVar(&r.maintainer, "maintainer", "Forebay maintainers <forebay@example.invalid>", "the maintainer to list in the packages")
	flag.Parse()
	if (*tree == "") == (*out == "") {
		return errors.New("specify exactly one of -tree and -out")
	}
	r.reproducible = *out != ""
	if r.date, err = sourceDate(ctx); err != nil {
		return err
	}
	if r.work, err = os.MkdirTemp("", "forebay-pack-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.work)
	host := platform{runtime.GOOS, runtime.GOARCH}
	program, err := r.build(ctx, host)
	if err != nil {
		return err
	}
	if err := r.describe(ctx, program); err != nil {
		return err
	}
	if *out != "" {
		return r.packAll(ctx, *out, strings.Fields(*arches))
	}
	files, err := r.files(ctx, host)
	if err != nil {
		return err
	}
	if files, err = withInstaller(files); err != nil {
		return err
	}
	return writeTree(*tree, files)
}

// sourceDate is SOURCE_DATE_EPOCH, or else the time of the last commit. Sources without a history
// get a fixed date.
func sourceDate(ctx context.Context) (time.Time, error) {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if text == "" {
		text = "946684800"
		if out, err := output(ctx, nil, "git", "log", "-1", "--no-show-signature", "--format=%ct"); err == nil {
			text = strings.TrimSpace(string(out))
		}
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil || seconds <= 0 {
		return time.Time{}, fmt.Errorf("invalid SOURCE_DATE_EPOCH %q: expected the number of seconds since 1970", text)
	}
	return time.Unix(seconds, 0).UTC(), nil
}

type platform struct{ os, arch string }

// environment overrides the settings of this machine that would change the program.
func (p platform) environment() []string {
	return []string{
		"CGO_ENABLED=0", "GOOS=" + p.os, "GOARCH=" + p.arch, "GOAMD64=v1", "GOARM64=v8.0",
		"GOFLAGS=-buildvcs=false", "GOWORK=off",
	}
}

// build builds the program, static and stripped, unless it has done so before.
func (r *release) build(ctx context.Context, p platform) (path string, err error) {
	path = filepath.Join(r.work, "forebay-"+p.os+"-"+p.arch)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	fmt.Printf("building for %s/%s\n", p.os, p.arch)
	mode := "-gcflags=all=-dwarf=false"
	if r.reproducible {
		mode = "-trimpath"
	}
	_, err = output(ctx, p.environment(), r.goTool, "build", mode, "-ldflags", "-s -w", "-o", path, "./cmd/forebay")
	return path, err
}

func (r *release) packAll(ctx context.Context, out string, arches []string) error {
	var all []file
	for _, arch := range arches {
		if rpmArch[arch] == "" {
			return fmt.Errorf("unsupported architecture %q: expected amd64 or arm64", arch)
		}
		packages, err := r.pack(ctx, arch)
		if err != nil {
			return fmt.Errorf("building the packages for %s: %w", arch, err)
		}
		all = append(all, packages...)
	}
	var sums strings.Builder
	for _, f := range sorted(all) {
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(f.data), f.name)
		fmt.Printf("%5.1f MB  %s\n", float64(len(f.data))/1e6, filepath.Join(out, f.name))
	}
	return writeTree(out, append(all, plain("SHA256SUMS", []byte(sums.String()))))
}

// pack makes the four results of one architecture.
func (r *release) pack(ctx context.Context, arch string) ([]file, error) {
	files, err := r.files(ctx, platform{"linux", arch})
	if err != nil {
		return nil, err
	}
	packages, err := r.systemPackages(ctx, arch, files)
	if err != nil {
		return nil, err
	}
	name := fmt.Sprintf("forebay_%s_linux_%s", r.version, arch)
	installable, err := withInstaller(files)
	if err != nil {
		return nil, err
	}
	archive, err := tarred(below(name, installable), r.date)
	if err != nil {
		return nil, err
	}
	image, err := r.image(arch, files)
	return append(packages, plain(name+".tar.gz", gzipped(archive)), plain(name+".image.tar", image)), err
}

// output runs a program, with further variables, and returns its stdout.
func output(ctx context.Context, environment []string, program string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = slices.Concat(os.Environ(), environment)
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("running %s: %w\n%s%s", cmd, err, out, &said)
	}
	return out, nil
}

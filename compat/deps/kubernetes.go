package deps

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"gregor/compat/harness"
)

// Helm returns the path of helm: from PATH, or conda-forge's build in the cache.
func Helm(ctx context.Context) (string, error) {
	bin, err := conda(ctx, []string{"helm"}, "kubernetes-helm=4.2.0")
	return filepath.Join(bin, "helm"), err
}

// Kubernetes returns a folder with the programs of Kubernetes, etcd and CoreDNS: from PATH, or conda-forge's builds
// in the cache.
func Kubernetes(ctx context.Context) (string, error) {
	programs := strings.Fields("kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl etcd coredns")
	return conda(ctx, programs,
		"kubernetes-server=1.34.3", "kubernetes-node=1.34.3", "kubernetes-client=1.34.3", "etcd=3.4.16", "coredns=1.8.4")
}

// conda returns a folder of PATH that has all the programs, or else installs the packages that have them.
func conda(ctx context.Context, programs []string, packages ...string) (string, error) {
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		if hasAll(dir, programs) {
			return dir, nil
		}
	}
	bin, err := condaInstall(ctx, packages...)
	if err != nil {
		return "", fmt.Errorf("no folder of PATH has %s: %w", strings.Join(programs, ", "), err)
	}
	return bin, nil
}

// condaInstall installs packages into the cache unless they are there, and returns the folder with their programs.
func condaInstall(ctx context.Context, packages ...string) (bin string, err error) {
	err = harness.Once("conda", func(cache string) error {
		dir := filepath.Join(cache, "conda-"+strings.ReplaceAll(strings.Join(packages, "-"), "=", "-"))
		bin = filepath.Join(dir, "bin")
		if _, err := os.Stat(filepath.Join(dir, ".done")); err == nil {
			return nil
		}
		if err := os.RemoveAll(dir); err != nil { // what an interrupted installation has left
			return err
		}
		args := append([]string{"create", "-q", "-y", "-p", dir, "--override-channels", "-c", "conda-forge"}, packages...)
		if out, err := exec.CommandContext(ctx, "micromamba", args...).CombinedOutput(); err != nil {
			return fmt.Errorf("cannot install %s, which needs micromamba in PATH: %w\n%s",
				strings.Join(packages, " and "), err, out)
		}
		return os.WriteFile(filepath.Join(dir, ".done"), nil, 0o644)
	})
	return bin, err
}

func hasAll(dir string, programs []string) bool {
	for _, name := range programs {
		if _, err := exec.LookPath(filepath.Join(dir, name)); err != nil {
			return false
		}
	}
	return true
}

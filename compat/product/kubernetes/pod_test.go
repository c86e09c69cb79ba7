package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// podObject has the fields of a pod that the test acts on.
type podObject struct {
	Metadata metadata
	Spec     struct {
		Containers                    []container
		Volumes                       []volume
		TerminationGracePeriodSeconds seconds
		SecurityContext               struct{ RunAsUser, RunAsGroup, FSGroup int }
	}
}

type seconds int

func (s seconds) duration() time.Duration { return time.Duration(s) * time.Second }

type container struct {
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts                                []struct{ Name, MountPath string }
	StartupProbe, LivenessProbe, ReadinessProbe probe
}

type probe struct {
	Exec                          struct{ Command []string }
	HTTPGet                       struct{ Path, Port string }
	PeriodSeconds, TimeoutSeconds seconds
	FailureThreshold              int
}

type volume struct {
	Name      string
	ConfigMap struct{ Name string }
	Secret    struct {
		SecretName  string
		DefaultMode os.FileMode
	}
	DownwardAPI struct {
		Items []struct{ Path string }
	}
	PersistentVolumeClaim struct{ ClaimName string }
}

// pod runs a podObject. A container that ends or fails its liveness probe fails the test, because no step of the test
// gives it a reason to.
type pod struct {
	podObject
	cluster        *cluster
	ip, netns, dir string
	stop           context.CancelFunc
	projected      map[string]map[string]string // the files of each ConfigMap and Secret
	ready          bool                         // guarded by cluster.mu, like since
	since          time.Time
}

func (p *pod) path(suffix string) string { return core("pods/" + p.Metadata.Name + suffix) }

// run runs the pod until deleted ends, and then removes it.
func (p *pod) run(deleted context.Context) error {
	binding := fmt.Sprintf("{apiVersion: v1, kind: Binding, metadata: {name: %s}, target: {name: machine}}", p.Metadata.Name)
	if err := errors.Join(p.cluster.call("POST", p.path("/binding"), binding, nil), p.prepare(), p.setReady(false)); err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(p.dir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	c := p.Spec.Containers[0]
	cmd := p.command(deleted, c, slices.Concat(c.Command, c.Args))
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = log, log, p.Spec.TerminationGracePeriodSeconds.duration()
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	probed := make(chan struct{})
	go func() {
		defer close(probed)
		p.cluster.report(p.supervise(deleted, c))
	}()
	err = cmd.Run()
	expected := deleted.Err() != nil
	p.stop()
	<-probed
	if !expected || cmd.ProcessState != nil && !cmd.ProcessState.Success() {
		return fmt.Errorf("%s has ended (deleted: %v): %v, %v", p.Metadata.Name, expected, cmd.ProcessState, err)
	}
	return errors.Join(runShell(`ip link delete $1; ip netns delete $1`, p.netns),
		p.cluster.call("DELETE", p.path("?gracePeriodSeconds=0"), "", nil))
}

// prepare makes the pod's network, root and volumes. A claim keeps its directory for as long as it exists.
func (p *pod) prepare() error {
	err := runShell(`
		ip netns add $1; ip link add $1 type veth peer name eth0 netns $1; ip link set $1 master pods up
		ip -n $1 link set lo up; ip -n $1 address add $2/16 dev eth0; ip -n $1 link set eth0 up
		mkdir -p "$3/root" "$3/volumes"; cd "$3/root"; mkdir -p opt/bin etc/dns proc dev/shm bin usr lib lib64
		mkdir -m 1777 ../shm; touch opt/bin/gregor dev/null; ln -s dns/hosts etc/hosts; ln -s /proc/self/fd/0 dev/stdin`, p.netns, p.ip, p.dir)
	for _, v := range p.Spec.Volumes {
		claim := struct{ Metadata metadata }{metadata{UID: p.Metadata.UID + v.Name}}
		if name := v.PersistentVolumeClaim.ClaimName; name != "" {
			err = errors.Join(err, p.cluster.call("GET", core("persistentvolumeclaims/"+name), "", &claim))
		}
		err = errors.Join(err, runShell(`mkdir -p "$1"; chown 0:$3 "$1"; chmod 2775 "$1"; ln -s "$1" "$2"
			test -z "$4" || mkdir -p -m 700 "$1/lost+found"`, filepath.Join(p.cluster.dir, claim.Metadata.UID),
			filepath.Join(p.dir, "volumes", v.Name), fmt.Sprint(p.Spec.SecurityContext.FSGroup), v.PersistentVolumeClaim.ClaimName))
	}
	p.projected = map[string]map[string]string{}
	return errors.Join(err, p.project())
}

// project brings the mounted ConfigMaps and Secrets up to date as the kubelet does, by swapping the link ..data.
func (p *pod) project() (err error) {
	for _, v := range p.Spec.Volumes {
		object := struct{ Data map[string]string }{map[string]string{}}
		for _, item := range v.DownwardAPI.Items {
			object.Data[item.Path] = p.Metadata.Annotations["gregor/"+item.Path]
		}
		if name := v.ConfigMap.Name; name != "" {
			err = p.cluster.call("GET", core("configmaps/"+name), "", &object)
		} else if name := v.Secret.SecretName; name != "" {
			var secret struct{ Data map[string][]byte }
			err = p.cluster.call("GET", core("secrets/"+name), "", &secret)
			for key, value := range secret.Data {
				object.Data[key] = string(value)
			}
		}
		if err != nil {
			return err
		}
		if maps.Equal(object.Data, p.projected[v.Name]) {
			continue
		}
		p.projected[v.Name] = object.Data
		dir, version := filepath.Join(p.dir, "volumes", v.Name), fmt.Sprint("..", time.Now().UnixNano())
		err = os.Mkdir(filepath.Join(dir, version), 0o755)
		for key, value := range object.Data {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, version, key), []byte(value), cmp.Or(v.Secret.DefaultMode, 0o644)))
		}
		err = errors.Join(err, runShell(`cd "$1"; ln -s $2 ..new; mv -T ..new ..data
			for file in ..data/*; do test -L "${file#*/}" || ln -s "$file" .; done`, dir, version))
		if err != nil {
			return err
		}
	}
	return nil
}

// enter is the container runtime. Its arguments are the pod's directory, the binary, the user, the further group, the
// pairs of a volume and its path, "--" and the command. Only the volume "data" and /dev/shm are writable.
// The host lends its shell and tools.
const enter = `
	cd "$1"; binary=$2 user=$3 group=$4; shift 4
	mount --bind root root; mount --bind "$binary" root/opt/bin/gregor; mount --bind ../dns root/etc/dns
	mount -t proc proc root/proc; mount --bind /dev/null root/dev/null; mount --bind shm root/dev/shm
	for dir in /bin /usr /lib /lib64; do test ! -d $dir || mount --bind -o ro $dir root$dir; done
	while [ "$1" != -- ]; do
		mode=ro; test "$1" != data || mode=rw
		mkdir -p "root$2"; mount --bind -o $mode "volumes/$1/" "root$2"; shift 2
	done
	shift; mount -o remount,bind,ro root
	exec setpriv --no-new-privs chroot --userspec $user --groups $group root "$@"`

// command returns a process in a container of the pod, with the container's variables in args replaced.
func (p *pod) command(ctx context.Context, c container, args []string) *exec.Cmd {
	user := p.Spec.SecurityContext
	line := []string{
		"--net=/run/netns/" + p.netns, "unshare", "--mount", "sh", "-euc", enter, "sh",
		p.dir, p.cluster.binary, fmt.Sprint(user.RunAsUser, ":", user.RunAsGroup), fmt.Sprint(user.FSGroup),
	}
	for _, mount := range c.VolumeMounts {
		line = append(line, mount.Name, mount.MountPath)
	}
	env := []string{"PATH=/opt/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	fields := map[string]string{"metadata.name": p.Metadata.Name, "metadata.namespace": p.Metadata.Namespace}
	var references []string
	for _, e := range c.Env {
		value := cmp.Or(e.Value, fields[e.ValueFrom.FieldRef.FieldPath])
		env, references = append(env, e.Name+"="+value), append(references, "$("+e.Name+")", value)
	}
	line = append(line, "--")
	for _, arg := range args {
		line = append(line, strings.NewReplacer(references...).Replace(arg))
	}
	cmd := exec.CommandContext(ctx, "nsenter", line...)
	cmd.Env = env
	return cmd
}

// supervise runs the probes at their periods, and keeps the volumes up to date.
func (p *pod) supervise(ctx context.Context, c container) error {
	startup := time.Tick(c.StartupProbe.PeriodSeconds.duration())
	var liveness, readiness <-chan time.Time
	var dead, unready int // failures in a row
	for err := error(nil); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-startup:
			if dead = p.probe(c, c.StartupProbe, dead); dead == 0 {
				startup, liveness = nil, time.Tick(c.LivenessProbe.PeriodSeconds.duration())
				readiness = time.Tick(c.ReadinessProbe.PeriodSeconds.duration())
			} else if dead == c.StartupProbe.FailureThreshold {
				err = errors.New("the startup probe has failed")
			}
		case <-liveness:
			if dead = p.probe(c, c.LivenessProbe, dead); dead == c.LivenessProbe.FailureThreshold {
				err = errors.New("the liveness probe has failed")
			}
		case <-readiness:
			if unready = p.probe(c, c.ReadinessProbe, unready); unready == 0 || unready == c.ReadinessProbe.FailureThreshold {
				err = p.setReady(unready == 0)
			}
			err = errors.Join(err, p.project())
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p.Metadata.Name, err)
		}
	}
}

// probe returns the failures in a row, given those before.
func (p *pod) probe(c container, what probe, failures int) int {
	if command := what.Exec.Command; command != nil {
		ctx, cancel := context.WithTimeout(p.cluster.t.Context(), what.TimeoutSeconds.duration())
		defer cancel()
		if p.command(ctx, c, command).Run() != nil {
			return failures + 1
		}
		return 0
	}
	client := http.Client{Timeout: what.TimeoutSeconds.duration(), Transport: &http.Transport{DisableKeepAlives: true}}
	for _, port := range c.Ports {
		if port.Name != what.HTTPGet.Port {
			continue
		}
		if resp, err := client.Get(fmt.Sprint("http://", p.ip, ":", port.ContainerPort, what.HTTPGet.Path)); err == nil {
			if resp.Body.Close(); resp.StatusCode == http.StatusOK {
				return 0
			}
		}
	}
	return failures + 1
}

func (p *pod) setReady(ready bool) error {
	status := map[bool]string{true: "True", false: "False"}[ready]
	return p.cluster.call("PATCH", p.path("/status"), fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %s}, status: {
  phase: Running, podIP: %s, podIPs: [{ip: %[2]s}], conditions: [{type: Ready, status: %q, lastTransitionTime: %q}]}}`,
		p.Metadata.Name, p.ip, status, p.readySince(ready).Format(time.RFC3339)), nil)
}

// readySince returns when the pod's readiness last changed, from which minReadySeconds count.
func (p *pod) readySince(ready bool) time.Time {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	if ready != p.ready || p.since.IsZero() {
		p.ready, p.since = ready, time.Now()
	}
	return p.since
}

func (p *pod) isReady() bool {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	return p.ready
}

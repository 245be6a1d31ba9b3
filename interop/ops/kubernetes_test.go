//go:build linux

package ops

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodkit/synod/internal/netns"
)

type kubectl func(args ...string) []byte

// apiServer starts an API server whose default namespace admits only restricted pods.
func apiServer(t *testing.T) kubectl {
	dir, token := t.TempDir(), rand.Text()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	keyFile := write(t, filepath.Join(dir, "key"), 0o600, pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))
	start(t, "etcd")
	start(t, "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir="+dir, "--bind-address=127.0.0.1",
		"--advertise-address=10.99.0.1", "--service-cluster-ip-range=10.98.0.0/24", "--service-account-issuer=test",
		"--service-account-key-file="+keyFile, "--service-account-signing-key-file="+keyFile,
		"--token-auth-file="+write(t, filepath.Join(dir, "tokens"), 0o600, []byte(token+",test,1,system:masters\n")))
	flags := []string{
		"--kubeconfig=" + os.DevNull, "--cache-dir=" + dir, "--server=https://127.0.0.1:6443", "--token=" + token,
		"--certificate-authority=" + filepath.Join(dir, "apiserver.crt"), "--warnings-as-errors",
	}
	eventually(t, func(c *assert.CollectT) {
		for _, args := range [][]string{{"get", "--raw", "/readyz"}, {"label", "namespace", "default", "pod-security.kubernetes.io/warn=restricted"}} {
			out, err := exec.Command("kubectl", slices.Concat(flags, args)...).CombinedOutput()
			require.NoError(c, err, "%s", out)
		}
	})
	return func(args ...string) []byte { return run(t, "kubectl", slices.Concat(flags, args)...) }
}

type (
	named struct{ Name string }
	probe struct{ HTTPGet struct{ Path, Port string } }

	projection struct {
		DefaultMode os.FileMode
		Sources     []struct{ ConfigMap, Secret named }
	}
	podSpec struct {
		Volumes    []struct{ Projected projection }
		Containers []struct {
			Args                                        []string
			StartupProbe, LivenessProbe, ReadinessProbe probe
			VolumeMounts                                []struct{ MountPath string }
			Ports                                       []struct {
				Name          string
				ContainerPort int
			}
		}
	}
	statefulSet struct {
		Metadata named
		Spec     struct {
			ServiceName string
			Template    struct{ Spec podSpec }
		}
	}
)

// project lays out a projected volume as the kubelet does, with symbolic links.
func project(t *testing.T, k kubectl, p projection, dir string) {
	add := func(files map[string][]byte) {
		for name, content := range files {
			write(t, filepath.Join(dir, "..data", name), p.DefaultMode, content)
			require.NoError(t, os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)))
		}
	}
	for _, source := range p.Sources {
		if source.Secret.Name != "" {
			add(decode[struct{ Data map[string][]byte }](t, k("get", "-ojson", "secret", source.Secret.Name)).Data)
			continue
		}
		m := decode[struct {
			Data       map[string]string
			BinaryData map[string][]byte
		}](t, k("get", "-ojson", "configmap", source.ConfigMap.Name))
		add(m.BinaryData)
		for name, text := range m.Data {
			add(map[string][]byte{name: []byte(text)})
		}
	}
}

func TestKubernetes(t *testing.T) {
	if !netns.Enter(t) {
		return
	}
	dir := initNetwork(t, "--deploy", "kubernetes", "--name", "no") // which YAML reads as false unless it is quoted
	k := apiServer(t)
	k("apply", "--server-side", "--validate=strict", "-f", filepath.Join(dir, "kubernetes.yaml"), "-f", "../../deploy/campaign.yaml", "-f", "../../deploy/lifecycle.yaml")
	require.Equal(t, "3 AlwaysAllow", string(k("get", "pdb", "no", "-ojsonpath={.spec.minAvailable} {.spec.unhealthyPodEvictionPolicy}")))
	for _, job := range []string{"synod-campaign", "synod-lifecycle"} {
		require.Contains(t, string(k("get", "job", job, "-ojsonpath={..args}")),
			`/`+string(k("get", "job", job, "-ojsonpath={.spec.completions}"))+`"`, "one shard per completion")
	}

	var containers []*container
	for _, set := range decode[struct{ Items []statefulSet }](t, k("get", "-ojson", "statefulsets")).Items {
		pod := set.Spec.Template.Spec
		node := pod.Containers[0]
		c := &container{
			volume: t.TempDir(), restore: decode[[]string](t, k("get", "cronjob", set.Metadata.Name+"-fix", "-ojsonpath={.spec..args}")),
			host: set.Metadata.Name + "-0." + set.Spec.ServiceName, root: t.TempDir(), writable: node.VolumeMounts[1].MountPath, args: node.Args,
			probes: []string{node.StartupProbe.HTTPGet.Path, node.LivenessProbe.HTTPGet.Path, node.ReadinessProbe.HTTPGet.Path},
		}
		for _, port := range node.Ports {
			if port.Name == node.ReadinessProbe.HTTPGet.Port {
				c.port = port.ContainerPort
			}
		}
		project(t, k, pod.Volumes[0].Projected, filepath.Join(c.root, node.VolumeMounts[0].MountPath))
		containers = append(containers, c)
	}
	runContainers(t, containers, "no-http")
	for _, c := range containers[:2] {
		run(t, "nsenter", containers[4].command("status", "--node", fmt.Sprint(c.host, ":", c.port))...)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	run(t, binary(), "backup", "--home", filepath.Join(dir, "node1"), "--node", address(1)+":7700", "--out", backup)
	run(t, binary(), "store", "verify", "--from", filepath.Join(backup, "checkpoint"))

	replicas := func() string { return string(k("get", "statefulset", "no-node2", "-ojsonpath={.spec.replicas}")) }
	require.Equal(t, "1", replicas())
	k("scale", "statefulset", "no-node2", "--replicas", "0")
	k("apply", "--server-side", "-f", filepath.Join(dir, "kubernetes.yaml"))
	require.Equal(t, "0", replicas(), "the node must not start during its restore")
	k("create", "job", "restore", "--from=cronjob/no-node2-fix")
	require.Equal(t, "data-no-node2-0", string(k("get", "job", "restore", "-ojsonpath={.spec..claimName}")))
	loseVolume(t, containers, t.TempDir())
}

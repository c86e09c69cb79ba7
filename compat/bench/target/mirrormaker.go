package target

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// FetchMirrorMaker is FetchKafka for MirrorMaker 2.
func FetchMirrorMaker(ctx context.Context, cache, version string) (string, error) {
	pom := kafkaPOM(version, "connect-runtime", "connect-mirror")
	return fetchJars(ctx, filepath.Join(cache, "mirrormaker-"+version), version, pom)
}

// MirrorMaker is MirrorMaker 2 in its dedicated mode, with the heap and collector of its start script and the given
// key=value settings. It does not listen, so it is started with Exec.
func MirrorMaker(lib string, set []string) *Kind {
	return &Kind{
		Name: "MirrorMaker 2",
		prepare: func(_ context.Context, dir, _ string, _ bool) error {
			return os.WriteFile(properties(dir), []byte(strings.Join(set, "\n")+"\n"), 0o644)
		},
		command: func(dir, _ string) *exec.Cmd {
			return exec.Command("java", "-server", "-Xms256m", "-Xmx2g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
				"-XX:InitiatingHeapOccupancyPercent=35", "-cp", filepath.Join(lib, "*"),
				"org.apache.kafka.connect.mirror.MirrorMaker", properties(dir))
		},
	}
}

package opstest_test

import (
	"strings"
	"testing"
)

func theImageRunsUnderDocker(t *testing.T) {
	m := newMachine(t, realTime, newPackages(t).archive("image.tar"))
	broker, produced := startKafka(t, "user-behavior-topic", "")
	m.write("/home/admin/forebay.toml", replaced(t, read(t, "forebay.toml"), "localhost:9092", broker))
	m.root("ln -s /mnt/files/*.tar /home/admin/; systemctl start docker")

	// A person needs some time between `docker run` and the first `docker exec`, and edits the file.
	commands := fromPage(t, installManual, "sh", "docker load")
	firstExec := strings.Index(commands, "docker exec")
	startContainer := commands[strings.Index(commands, "docker run -d"):firstExec]
	awaitHealthy := func() {
		m.await("docker inspect -f '{{.State.Health.Status}}' forebay", "healthy")
		produced.awaitFlow()
	}
	step(t, "demo and start", func() {
		m.typed(commands[:firstExec])
		awaitHealthy()
	})
	step(t, "status, reload and support bundle", func() {
		m.typed("sed -i 's/^maxRate = 0 /maxRate = 9000 /' conf/forebay.toml")
		contains(t, m.typed(commands[firstExec:]), "9000")
		contains(t, m.typed("tar -tzf bundle.tar.gz"), "status")
	})
	step(t, "replace with a read-only container", func() {
		m.typed("docker stop forebay")
		same(t, map[string][2]any{"the exit code": {m.root("docker inspect -f '{{.State.ExitCode}}' forebay"), 0}})
		m.typed("docker rm forebay\n" + replaced(t, startContainer, "run -d", "run -d --read-only"))
		awaitHealthy()
	})
	step(t, "kill", func() {
		m.typed("docker kill forebay; docker wait forebay; docker start forebay")
		awaitHealthy()
	})
	step(t, "count", func() {
		wantEachOnce(t, "the files", m.namesIn("/var/lib/docker/volumes/forebay-out/_data/files"), produced)
		m.typed("docker exec forebay forebay audit --strict -c " + installedConfig)
	})
}

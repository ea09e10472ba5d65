package e2e_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
)

// acl is one entry of the table in docs/reference/kafka.md. name follows the test's prefix.
type acl struct {
	resource func(*kadm.ACLBuilder, ...string) *kadm.ACLBuilder
	name     string // a prefix, if it ends in a colon
	op       kadm.ACLOperation
}

func aclsOfTheManual() []acl {
	topic, group, id := (*kadm.ACLBuilder).Topics, (*kadm.ACLBuilder).Groups, (*kadm.ACLBuilder).TransactionalIDs
	return []acl{
		{topic, "-source", kadm.OpRead},
		{group, "", kadm.OpRead},
		{topic, "-copy", kadm.OpWrite},
		{topic, "-copy", kadm.OpDescribeConfigs},
		{topic, "-copy", kadm.OpRead},
		{topic, "-copy", kadm.OpCreate},
		{group, "-sink:", kadm.OpRead},
		{id, "-sink:", kadm.OpWrite},
	}
}

// allow returns when the broker applies the ACLs.
func (b *broker) allow(acls []acl) {
	b.t.Helper()
	for _, a := range acls {
		pattern := kadm.ACLPatternLiteral
		if strings.HasSuffix(a.name, ":") {
			pattern = kadm.ACLPatternPrefixed
		}
		rule := a.resource(kadm.NewACLs(), b.prefix+a.name).ResourcePatternType(pattern).
			Operations(a.op).Allow("User:" + realkafka.User).AllowHosts("*")
		_, err := b.admin.CreateACLs(b.t.Context(), rule)
		must(b.t, err)
		await.That(b.t, "an ACL to apply", func() bool {
			found, _ := b.admin.DescribeACLs(b.t.Context(), rule)
			return len(found) == 1 && len(found[0].Described) == 1
		})
	}
}

// copyWith starts a gateway that copies 100 records into files and a topic, with only these ACLs.
// keys are further lines of the sink's table.
func copyWith(b *broker, acls []acl, keys ...string) *oracle {
	b.allow(acls)
	topic := b.topic("source", 2)
	b.producer(topic, 1).send(b.t.Context(), 100, pageView)
	s := b.settings(topic)
	s.kafka = fmt.Sprintf(`sasl = { mechanism = "PLAIN", user = %q, password = %q }`, realkafka.User, realkafka.Password)
	g := newGateway(b.t, s)
	g.settings.sinks += fmt.Sprintf("\n[sinks.copy.kafka]\nbrokers = %s\ntopic = %q\ngroup = %q\ncreate = true\n%s\n",
		list(s.brokers), b.prefix+"-copy", b.prefix+"-sink", strings.Join(append(keys, s.kafka), "\n"))
	g.configure()
	g.start()
	return newOracle(g, b, topic)
}

// likeNeeds expects a copy with `like` to give this advice, and to work with one further ACL.
func likeNeeds(b *broker, further acl, advice string) {
	g := copyWith(b, aclsOfTheManual(), `like = "source"`, `partition = "keep"`).g
	var out string
	await.That(b.t, "status to say "+advice, func() bool {
		out, _, _ = g.command("status")
		return strings.Contains(out, advice)
	}, func() string { return out })
	g.stop() // a restart saves the wait for the next attempt
	b.allow([]acl{further})
	g.up()
	await.That(b.t, "two partitions", func() bool {
		topics, _ := b.admin.ListTopics(b.t.Context(), b.prefix+"-copy")
		return len(topics[b.prefix+"-copy"].Partitions) == 2
	}, g.show)
	copied := b.view(b.prefix + "-copy")
	await.That(b.t, "100 copies", func() bool { copied.update(); return copied.got.count() == 100 }, g.show)
}

// The ACLs suffice for the receiver, the sink and the commands. Without any one of them, `status`
// names the refusal.
func TestTheACLsOfTheManual(t *testing.T) {
	cluster := realkafka.Start(t, realkafka.Options{SASL: "PLAIN", Set: realkafka.Authorizer()})
	t.Run("all", func(t *testing.T) {
		b := newBroker(t, cluster)
		o := copyWith(b, aclsOfTheManual())
		g, source := o.g, b.prefix+"-source"
		succeeds := func(args ...string) {
			if out, said, code := g.command(args...); code != 0 {
				t.Fatalf("%v exits with %d:\n%s%s", args, code, out, said)
			}
		}
		g.ready(await.Patience)
		o.delivered(await.Patience)
		g.stop()
		g.up() // a restart also compares the leader epochs
		succeeds("lag")
		succeeds("offsets", "set", source, "--to", "2020-01-01T00:00:00Z", "--dry-run")
		succeeds("audit", "-c", g.path("forebay.toml"))
		succeeds("drain")
		g.stop()
		for _, n := range g.all() {
			must(t, os.RemoveAll(n.dataDir()))
		}
		succeeds("operator", "adopt", "-c", g.path("forebay.toml"))
		g.up()
		b.producer(source, 2).send(t.Context(), 100, pageView)
		copied := b.view(b.prefix + "-copy")
		await.That(t, "200 copies", func() bool { copied.update(); return copied.got.count() == 200 }, g.show)
		g.stop()
	})
	t.Run("like", func(t *testing.T) {
		likeNeeds(newBroker(t, cluster), acl{(*kadm.ACLBuilder).Topics, "-source", kadm.OpDescribeConfigs}, "needs the DescribeConfigs permission")
	})
	t.Run("like adds partitions", func(t *testing.T) {
		b := newBroker(t, cluster)
		b.topic("copy", 1)
		likeNeeds(b, acl{(*kadm.ACLBuilder).Topics, "-copy", kadm.OpAlter}, "grant Alter")
	})
	refusal := regexp.MustCompile(`(?i).*authoriz.*`)
	for i, lacking := range aclsOfTheManual() {
		t.Run(fmt.Sprint("without ", lacking.op, strings.TrimSuffix(lacking.name, ":")), func(t *testing.T) {
			g := copyWith(newBroker(t, cluster), slices.Delete(aclsOfTheManual(), i, i+1)).g
			var out string
			await.That(t, "status to name the refusal", func() bool {
				out, _, _ = g.command("status")
				return refusal.MatchString(out)
			}, func() string { return out })
			t.Log(refusal.FindString(out))
		})
	}
}

package testserver

import (
	"context"
	"testing"

	"forebay/internal/base/loopback"
)

// Galera starts MariaDB as the only member of a Galera cluster, with a binary log.
func Galera(tb testing.TB) *Server {
	tb.Helper()
	peers, err := loopback.Free()
	check(tb, err)
	s := MariaDB(tb, Options{Args: []string{
		"--log-bin=binlog", "--binlog-format=ROW", "--wsrep-on=ON", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so",
		"--wsrep-cluster-address=gcomm://", "--wsrep-node-address=127.0.0.1",
		"--wsrep-provider-options=gcache.size=32M;gmcast.listen_addr=tcp://" + peers,
	}})
	// The server greets its clients before it has joined its cluster.
	client := Program(tb, "mariadb")
	s.ready = func(ctx context.Context) error {
		return s.run(ctx, client, "--no-defaults", "--socket="+s.Dir+"/socket", "-uroot", "-e", "SELECT 1 FROM mysql.user")
	}
	s.Boot()
	return s
}

// GroupReplication starts MySQL. The statements make it the only member of a group.
func GroupReplication(tb testing.TB) (_ *Server, statements []string) {
	tb.Helper()
	s := MySQL(tb, Options{Args: []string{
		"--report-host=127.0.0.1", "--gtid-mode=ON", "--enforce-gtid-consistency", "--plugin-load-add=group_replication.so",
		"--group-replication-start-on-boot=OFF", "--group-replication-bootstrap-group=ON",
		"--group-replication-communication-stack=MYSQL", // the other one listens on all addresses
	}})
	return s, []string{
		"SET GLOBAL group_replication_group_name = UUID()",
		"SET GLOBAL group_replication_local_address = '" + s.Addr + "'",
		"START GROUP_REPLICATION USER = 'root'",
	}
}

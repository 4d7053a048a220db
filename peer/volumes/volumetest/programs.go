package volumetest

import (
	"os/exec"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// A Program is a container that keeps numbered rows in /data, as a database does. When it starts, it checks the existing rows. It prints
// "found N" if these are the rows 1 to N and nothing is damaged, and something else if not. Then it adds rows, and prints the number of
// each once it is durable.
//
// These environment variables change what it does:
//
//	CHECK   if it is set, the program ends after the check
//	REST    seconds to wait after 30 rows
//	SCALE   for Postgres: beside the rows, pgbench writes 300 transactions a second to tables of so many times 15 MB
type Program struct {
	Name, Image string
	Command     []string
}

// Need skips the test unless the engine of this machine has the image of p.
func (p Program) Need(t testing.TB) {
	t.Helper()
	testkit.Integration(t)
	if out, err := exec.Command("docker", "image", "inspect", p.Image).CombinedOutput(); err != nil {
		t.Skipf("this machine has no image %s, and tests do not pull: %.100s", p.Image, out)
	}
}

// Postgres is one of [Programs]. The server is process 1, so it stops on the signal that its image names.
var Postgres = Program{"postgres", "postgres:17", shell(`
export PGDATA=/data/db PGHOST=/tmp PGUSER=postgres PGOPTIONS=--client-min-messages=error
as="setpriv --reuid postgres --regid postgres --init-groups"
[ -d $PGDATA ] || { mkdir $PGDATA; chown postgres $PGDATA; $as initdb -A trust >/dev/null; new=1; }
(
	until pg_isready -q; do sleep 0.05; done
	if [ "$new" ]; then
		psql -qc 'create table rows(n int primary key, pad text)'
		[ -z "$SCALE" ] || pgbench -iq -s "$SCALE" 2>/dev/null
	fi
	n=$(psql -Atqc "select case when count(*) = coalesce(max(n), 0) then count(*)::text else 'gaps' end from rows")
	[ "$SCALE" ] || pg_amcheck --heapallindexed --install-missing postgres || n=damage
	echo "found $n"
	[ -z "$CHECK" ] || { kill -QUIT 1; exit; }
	[ -z "$SCALE" ] || pgbench -n -c 8 -R 300 -T 86400 >/dev/null 2>&1 &
	rows "insert into rows values (%d, repeat('x', 100)) returning n;\n" | psql -Atq 2>/dev/null
	wait # Postgres takes a child that fails for a crash
) &
exec $as postgres -k /tmp -c listen_addresses= 2>/tmp/log`)}

// Programs are test workloads that write their files in different ways.
var Programs = []Program{
	Postgres,
	{"mariadb", "mariadb:10.5", shell(`
[ -d /data/db ] || mariadb-install-db --user=mysql --datadir=/data/db >/dev/null
mariadbd --user=mysql --datadir=/data/db --socket=/tmp/s --pid-file=/tmp/pid --skip-networking 2>/tmp/log &
until mariadb-admin -S /tmp/s ping >/dev/null 2>&1; do sleep 0.1; kill -0 $! || { cat /tmp/log; exit; }; done
mariadb -S /tmp/s -e 'create table if not exists test.r(n int primary key, pad text)'
n=$(mariadb -S /tmp/s -NBe "select if(count(*) = ifnull(max(n), 0), count(*), 'gaps') from r" test)
echo "found $n$(mariadb-check -S /tmp/s -s --extended test)"
[ "$CHECK" ] || rows "insert into r values (%d, repeat('x', 500)) returning n;\n" | mariadb -S /tmp/s -nNB test`)},

	// Redis rewrites its append-only file constantly and slowly, so that most snapshots are taken during a rewrite.
	{"redis", "redis:7", shell(`
redis-server --dir /data --port 0 --unixsocket /tmp/s --save '' --appendonly yes --rdb-key-save-delay 500000 >/tmp/log &
until redis-cli -s /tmp/s ping 2>/dev/null | grep -q PONG; do sleep 0.1; kill -0 $! || { cat /tmp/log; exit; }; done
n=$(redis-cli -s /tmp/s eval "local all = redis.call('lrange', 'rows', 0, -1)
	for i, n in ipairs(all) do if tonumber(n) ~= i then return 'gaps' end end
	return #all" 0)
echo "found $n"
[ -z "$CHECK" ] || exit 0
while redis-cli -s /tmp/s bgrewriteaof >/dev/null; do sleep 0.2; done &
rows "rpush rows %d\n" | redis-cli -s /tmp/s`)},

	{"sqlite-wal", "python:3", python(sqlite, "wal")},
	{"sqlite-rollback", "python:3", python(sqlite, "delete")},

	// Each row is a number at the beginning of the file, one at its own offset, and one at the end, written in this order.
	{"mmap", "python:3", python(`
import mmap, struct
f = os.open('/data/map', os.O_RDWR | os.O_CREAT)
os.ftruncate(f, 8 << 20)
m, end = mmap.mmap(f, 8 << 20), (8 << 20) - 8
place = lambda n: (1 + n * 411 % 1000) << 13
at = lambda i: struct.unpack('q', m[i:i+8])[0]
begun, ended = at(0), at(end)
ok = begun - ended in (0, 1) and all(at(place(n)) in (n, begun) for n in range(max(1, ended - 998), ended + 1))
for n in rows(ended if ok else 'begun %d, ended %d' % (begun, ended)):
    for i in 0, place(n), end:
        m[i:i+8] = struct.pack('q', n)
    time.sleep(0.0005)`)},
}

const sqlite = `
import sqlite3
c = sqlite3.connect('/data/db', isolation_level=None)
c.execute('pragma journal_mode=' + sys.argv[1])
c.execute('create table if not exists rows(n integer primary key, pad blob)')
count, last = c.execute('select count(*), ifnull(max(n), 0) from rows').fetchone()
fault = c.execute('pragma integrity_check').fetchone()[0]
for n in rows(count if count == last and fault == 'ok' else 'gaps, ' + fault):
    c.execute('insert into rows values(?, randomblob(3000))', (n,))`

// shell returns the command for a script. Its function rows prints a statement for each row after $n.
func shell(script string) []string {
	return []string{"sh", "-c", `
rows() { while n=$((n+1)); printf "$1" $n; do [ -z "$REST" ] || [ $((n % 30)) != 0 ] || sleep "$REST"; done; }` + script}
}

// python returns the command for a script. Its function rows prints what was found, and yields the numbers that follow.
func python(script string, args ...string) []string {
	return append([]string{"python3", "-uc", `
import os, sys, time
def rows(n):
    print('found', n)
    while 'CHECK' not in os.environ:
        n += 1
        yield n
        os.write(1, b'%d\n' % n)
        if n % 30 == 0:
            time.sleep(float(os.environ.get('REST', 0)))` + script}, args...)
}

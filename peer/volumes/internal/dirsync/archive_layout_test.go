package dirsync

import (
	"errors"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
)

// treeOf returns a tree with the files in a list. A name that ends with a slash is a directory.
func treeOf(names string) fs.FS {
	tree := fstest.MapFS{}
	for name := range strings.FieldsSeq(names) {
		if dir, isDir := strings.CutSuffix(name, "/"); isDir {
			tree[dir] = &fstest.MapFile{Mode: fs.ModeDir}
		} else {
			tree[name] = &fstest.MapFile{}
		}
	}
	return tree
}

func TestDataDirInArchive(t *testing.T) {
	for name, tt := range map[string]struct{ archive, mounts, present, want string }{
		"Docker's recipe":               {"data/orders", "/data", "orders", "data"},
		"into an empty volume":          {"data/orders", "/data/", "", "data"},
		"over other files":              {"data/orders", "/data", "fresh", "data"},
		"an empty backup":               {"data/", "/data", "orders", "data"},
		"a long mount path":             {"var/lib/mysql/mysql/user var/lib/mysql/ibdata1", "/var/lib/mysql", "mysql/", "var/lib/mysql"},
		"the path of another job":       {"source/orders", "/data /source", "", "source"},
		"Postgres 18 at its path":       {"var/lib/postgresql/18/docker/base", "/var/lib/postgresql", "18/", "var/lib/postgresql"},
		"data in /data":                 {"data/data/a data/orders", "/data", "data/a orders", "data"},
		"only data in /data":            {"data/data/a", "/data", "data/a", "data"},
		"after a misplaced import":      {"data/orders", "/data", "data/orders orders", "data"},
		"docker-volume-backup":          {"backup/store/orders", "/data", "orders", "backup/store"},
		"the same without a job":        {"backup/my-app/18/docker/base", "", "", "backup/my-app"},
		"a volume at /backup":           {"backup/daily/dump", "/backup", "", "backup"},
		"files at the top":              {"orders logs/a", "/data", "", "."},
		"directories at the top":        {"git/a ssh/b", "/data", "", "."},
		"a file beside data":            {"data/a settings", "/data", "", "."},
		"a known directory beside data": {"data/a conf/b", "/data", "data/ conf/", "."},
		"a file named as the path":      {"data", "/data", "", "."},
		"the volume's own data":         {"data/new", "/data", "data/old lock", "."},
		"the volume's own data/data":    {"data/data/a", "/data", "data/data/b", "."},
		"the volume's own backup":       {"backup/daily/a", "/data", "backup/weekly/a", "."},
		"the volume's own directory":    {"pgdata/base", "/data", "pgdata/base lost+found/", "."},
		"a version":                     {"18/docker/base", "/var/lib/postgresql", "", "."},
		"another version":               {"18/docker/base", "/var/lib/postgresql", "17/docker/base", "."},
		"a version without a job":       {"8.4/base", "", "", "."},
		"an unknown path":               {"volume/orders", "/data", "orders", "unclear volume"},
		"the same, and no files":        {"volume/orders", "/data", "", "unclear volume"},
		"the same, and no job":          {"data/orders", "", "", "unclear data"},
		"a date":                        {"20270110/orders", "/data", "", "unclear 20270110"},
		"the end of the path":           {"mysql/mysql/user mysql/ibdata1", "/var/lib/mysql", "mysql/user ibdata1", "unclear mysql"},
		"the engine's directory":        {"store/_data/orders", "/data", "orders", "unclear store/_data"},
		"more below the path":           {"data/store/orders", "/data", "orders", "unclear data/store"},
		"two mount paths":               {"data/orders config/a", "/data", "", "unclear data"},
		"the path and a dump":           {"data/orders dump.sql", "/data", "orders", "unclear data"},
		"two volumes in backup":         {"backup/a/orders backup/b/users", "/data", "", "unclear backup"},
		"the same, with a backup":       {"backup/a/backup/ backup/a/orders backup/b/users", "/data", "backup/ orders", "unclear backup/a"},
		"files in backup":               {"backup/orders", "/data", "orders", "unclear backup"},
		"a version in backup":           {"backup/18/docker/base", "/data", "", "unclear backup"},
	} {
		dest := Destination{MountPaths: strings.Fields(tt.mounts), Present: treeOf(tt.present)}
		got, err := dest.dataDirIn(treeOf(tt.archive))
		if unclear, ok := errors.AsType[UnclearLayoutError](err); ok {
			got, err = "unclear "+unclear.Dir, nil
		}
		if got != tt.want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, tt.want)
		}
	}
}

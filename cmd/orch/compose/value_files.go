package compose

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"syscall"

	"github.com/exitae337/orchestergo/api"
)

// findValues notes which files of secrets and configs do not exist, and the permissions that tasks see for the others.
func (p *Project) findValues() {
	p.missing = map[string]bool{}
	p.permissions = map[string]api.SecretFile{}
	usualOwners := p.usualOwners()

	look := func(name string) {
		uid, gid, mode, err := statOwner(name)
		p.missing[name] = name != "" && errors.Is(err, fs.ErrNotExist)
		if err == nil {
			p.permissions[name] = permissionsInTask(uid, gid, mode, usualOwners)
		}
	}
	for _, s := range p.Secrets {
		look(s.File)
	}
	for _, c := range p.Configs {
		look(c.File)
	}
}

// usualOwners returns the users that own a file merely because they have created it or checked it out: root, the deploying user, also
// behind sudo, and the owners of the Compose files.
func (p *Project) usualOwners() []int {
	owners := []int{0, os.Geteuid()}
	if uid, err := strconv.Atoi(p.Environment["SUDO_UID"]); err == nil {
		owners = append(owners, uid)
	}
	for _, name := range slices.Concat(p.ComposeFiles, sorted(p.others)) {
		if uid, _, _, err := statOwner(name); err == nil {
			owners = append(owners, uid)
		}
	}
	return owners
}

// permissionsInTask returns the owner and mode of a secret or config that comes from a file. An unusual owner was chosen for the program
// that reads the file, and stays. Any other file is readable for all, as in Swarm, because the task may run as any user.
func permissionsInTask(uid, gid int, mode fs.FileMode, usualOwners []int) api.SecretFile {
	switch {
	case !slices.Contains(usualOwners, uid):
		return api.SecretFile{UID: uid, GID: gid, Mode: cmp.Or(int(mode), 0o400)} // in the API, 0 means readable for all
	case mode&0o111 != 0:
		return api.SecretFile{Mode: 0o555}
	}
	return api.SecretFile{}
}

// statOwner returns the owner and the permission bits of the named file.
func statOwner(name string) (uid, gid int, mode fs.FileMode, err error) {
	info, err := os.Stat(name)
	if err != nil {
		return 0, 0, 0, err
	}
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		uid, gid = int(s.Uid), int(s.Gid)
	}
	return uid, gid, info.Mode().Perm(), nil
}

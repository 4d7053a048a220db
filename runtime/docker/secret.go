package docker

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// The values of secrets reach a container without a disk. The engine writes them to files in the memory of
// its machine, and mounts each file into the container. As soon as the container runs, the files are
// deleted: the mounts keep them until the container ends.
//
// Only the engine can do that in every setup, since the agent may have no right to write there, or run on another machine. An engine
// writes files only into a container, so during a start there is a second one, the secret helper, which mounts that memory and is never
// started.

const (
	memoryFolder     = "/dev/shm"      // a tmpfs on every Linux machine; /run is not on some
	labelHelper      = "orch.carrier"  // marks the containers that are never started; its value is the cluster
	helperFolder     = "/orch-secrets" // where a secret helper mounts memoryFolder
	maxSecretHelpers = 16              // how many secret helpers a node can have at a time
)

// secretHelper is the temporary container through which the engine writes the secrets of one starting task to memory.
type secretHelper struct {
	number int    // selects the helper's lock, container name and folder
	id     string // the ID of the container; "" until it is created
}

// secretsName returns the name of the folder that the engine has for this node in memoryFolder. Only root
// can enter it.
func (d *Driver) secretsName() string {
	sum := sha256.Sum256([]byte(d.cfg.Cluster + " " + string(d.cfg.Node)))
	return "orch-" + hex.EncodeToString(sum[:8])
}

// secretsFolder returns the path, on the engine's machine, of the folder to which the secret helper with that number writes.
func (d *Driver) secretsFolder(number int) string {
	return path.Join(memoryFolder, d.secretsName(), strconv.Itoa(number))
}

// putSecrets has the engine write the secrets of p to files, and mounts them in p. The caller has to call
// dropSecrets once the container runs, or if it does not start.
//
// No two files ever have the same name, so that a container that somebody else starts again does not find
// those of another one.
func (d *Driver) putSecrets(ctx context.Context, conn *engine.Conn, p *plan) (*secretHelper, error) {
	if len(p.secrets) == 0 {
		return nil, nil
	}
	number, err := d.lockHelper(ctx, -1)
	if err != nil {
		return nil, err
	}
	files, host := map[string]runtime.SecretFile{}, *p.host
	host.Binds = slices.Clone(host.Binds)
	for _, s := range p.secrets {
		name, access := rand.Text(), "ro"
		if s.Writable {
			access = "rw"
		}
		files[name] = s
		host.Binds = append(host.Binds, d.secretsFolder(number)+"/"+name+":"+s.Path+":"+access+",z")
	}
	p.host = &host
	return d.writeSecrets(ctx, conn, p.config.Image, number, files)
}

// renewSecrets has the engine write the secrets of p again, to the files that the exited container in mounts.
// The caller has to call dropSecrets, as for putSecrets.
func (d *Driver) renewSecrets(ctx context.Context, conn *engine.Conn, p plan, in container.InspectResponse) (*secretHelper, error) {
	number, targets := d.secretMounts(in)
	files := map[string]runtime.SecretFile{}
	for name, target := range targets {
		i := slices.IndexFunc(p.secrets, func(s runtime.SecretFile) bool { return strings.HasPrefix(target, s.Path+":") })
		if i < 0 {
			return nil, fmt.Errorf("the container mounts a secret that the job does not have: %s", target)
		}
		files[name] = p.secrets[i]
	}
	return d.rewriteSecrets(ctx, conn, in, number, files)
}

// secretMounts returns the number of the secret helper that has written the secrets of the container in, and where that mounts each of
// its files: "PATH:OPTIONS" by file name.
func (d *Driver) secretMounts(in container.InspectResponse) (number int, targets map[string]string) {
	targets = map[string]string{}
	for _, bind := range in.HostConfig.Binds {
		file, target, _ := strings.Cut(bind, ":")
		n, err := strconv.Atoi(path.Base(path.Dir(file)))
		if err != nil || n < 0 || n >= len(d.helperLocks) || path.Dir(file) != d.secretsFolder(n) {
			continue // it is no secret
		}
		targets[path.Base(file)], number = target, n
	}
	return number, targets
}

// rewriteSecrets locks the secret helper with that number, and has it write files for the container in. It does nothing without files.
func (d *Driver) rewriteSecrets(
	ctx context.Context, conn *engine.Conn, in container.InspectResponse, number int, files map[string]runtime.SecretFile,
) (*secretHelper, error) {
	if len(files) == 0 {
		return nil, nil
	}
	if _, err := d.lockHelper(ctx, number); err != nil {
		return nil, err
	}
	return d.writeSecrets(ctx, conn, in.Image, number, files)
}

// lockHelper locks the secret helper with that number, or any one if number is negative, and returns its number. It waits until one is
// free or ctx ends. dropSecrets unlocks it.
func (d *Driver) lockHelper(ctx context.Context, number int) (int, error) {
	if number < 0 {
		for n, lock := range d.helperLocks {
			select {
			case lock <- struct{}{}:
				return n, nil
			default:
			}
		}
		number = mathrand.IntN(len(d.helperLocks))
	}
	select {
	case d.helperLocks[number] <- struct{}{}:
		return number, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// writeSecrets has the engine write files, keyed by file name, to the folder of the secret helper with that number, which the caller has
// locked. After an error the helper is removed and unlocked.
func (d *Driver) writeSecrets(
	ctx context.Context, conn *engine.Conn, image string, number int, files map[string]runtime.SecretFile,
) (*secretHelper, error) {
	f := &secretHelper{number: number}
	err := d.createHelper(ctx, conn, image, f)
	if err == nil {
		err = d.fillHelper(ctx, conn, f, files)
	}
	if err != nil {
		d.dropSecrets(ctx, conn, f)
		return nil, err
	}
	return f, nil
}

// createHelper creates the container of the secret helper f, and sets f.id. It is never started, so any image that the engine has will
// do.
func (d *Driver) createHelper(ctx context.Context, conn *engine.Conn, image string, f *secretHelper) error {
	name := d.secretsName() + "-" + strconv.Itoa(f.number)
	memory := mount.Mount{Type: mount.TypeBind, Source: memoryFolder, Target: helperFolder}
	id, err := d.createIdle(ctx, conn, name, image, memory)
	if cerrdefs.IsConflict(err) { // an agent was killed while it had one
		if err := d.remove(ctx, name, true); err != nil {
			return plainError(err)
		}
		id, err = d.createIdle(ctx, conn, name, image, memory)
	}
	if cerrdefs.IsConflict(err) {
		return plainError(err) // it is not about the name of the task's container
	}
	f.id = id
	return err
}

// createIdle creates a container for a secret helper or an image mount, and returns its ID. The container can never run, because its
// entrypoint is a directory.
func (d *Driver) createIdle(ctx context.Context, conn *engine.Conn, name, image string, mounts ...mount.Mount) (string, error) {
	config := &container.Config{Image: image, Entrypoint: []string{"/"}, Labels: map[string]string{labelHelper: d.cfg.Cluster}}
	host := &container.HostConfig{NetworkMode: "none", LogConfig: container.LogConfig{Type: "none"}, Mounts: mounts}
	made, err := conn.ContainerCreate(ctx, config, host, nil, nil, name)
	return made.ID, err
}

// fillHelper copies files, keyed by file name, into the folder of the secret helper f.
func (d *Driver) fillHelper(ctx context.Context, conn *engine.Conn, f *secretHelper, files map[string]runtime.SecretFile) error {
	var archive bytes.Buffer
	out := tar.NewWriter(&archive)
	folder := path.Join(d.secretsName(), strconv.Itoa(f.number))
	err := errors.Join(
		out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: d.secretsName() + "/", Mode: 0o700}),
		out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: folder + "/", Mode: 0o700}),
	)
	for name, s := range files {
		err = errors.Join(err, out.WriteHeader(&tar.Header{
			Typeflag: tar.TypeReg, Name: path.Join(folder, name), Mode: int64(s.Mode), Uid: s.UID, Gid: s.GID, ModTime: time.Now(),
			Size: int64(len(s.Value)),
		}))
		_, fault := out.Write(s.Value)
		err = errors.Join(err, fault)
	}
	if err = errors.Join(err, out.Close()); err == nil {
		// If a helper with this number was used before, an empty file stands in place of its folder.
		err = conn.CopyToContainer(ctx, f.id, helperFolder, &archive, container.CopyToContainerOptions{AllowOverwriteDirWithFile: true})
	}
	if err != nil {
		return fmt.Errorf("cannot pass secrets to the docker engine: %w", plainError(err))
	}
	return nil
}

// dropSecrets deletes the files of the secret helper f, removes its container and unlocks it. It does nothing if f is nil.
func (d *Driver) dropSecrets(ctx context.Context, conn *engine.Conn, f *secretHelper) {
	if f == nil {
		return
	}
	if f.id != "" {
		d.emptyHelper(ctx, conn, f)
	}
	<-d.helperLocks[f.number]
}

// emptyHelper deletes the files of the secret helper f and removes its container. An engine cannot delete a file in a container, but it
// can replace the folder by an empty file.
func (d *Driver) emptyHelper(ctx context.Context, conn *engine.Conn, f *secretHelper) {
	var files bytes.Buffer
	out := tar.NewWriter(&files)
	err := errors.Join(out.WriteHeader(&tar.Header{
		Typeflag: tar.TypeReg, Name: path.Join(d.secretsName(), strconv.Itoa(f.number)), Mode: 0o400,
	}), out.Close())
	if err == nil {
		err = conn.CopyToContainer(ctx, f.id, helperFolder, &files, container.CopyToContainerOptions{AllowOverwriteDirWithFile: true})
	}
	if err != nil {
		d.cfg.Log.WithError(err).Warn("failed to remove a task's secrets from the docker engine's memory; they stay until another task starts")
	}
	d.discard(ctx, f.id)
}

// sweepHelpers removes the secret helpers, with their files, and the containers of image mounts that an agent of this node has left
// behind because it was killed while tasks started.
func (d *Driver) sweepHelpers(ctx context.Context, conn *engine.Conn) {
	all, err := conn.ContainerList(ctx, container.ListOptions{
		All: true, Filters: filters.NewArgs(filters.Arg("label", labelHelper+"="+d.cfg.Cluster)),
	})
	if err != nil {
		d.cfg.Log.WithError(err).Debug("failed to check for leftover secrets in the docker engine's memory")
	}
	for _, c := range all {
		for _, name := range c.Names {
			number, own := strings.CutPrefix(name, "/"+d.secretsName()+"-")
			if n, err := strconv.Atoi(number); own && err == nil {
				d.emptyHelper(ctx, conn, &secretHelper{number: n, id: c.ID})
			} else if own {
				d.discard(ctx, c.ID) // the temporary container of an image mount
			}
		}
	}
}

// newHelperLocks returns a lock of capacity 1 for each secret helper.
func newHelperLocks() []chan struct{} {
	locks := make([]chan struct{}, maxSecretHelpers)
	for i := range locks {
		locks[i] = make(chan struct{}, 1)
	}
	return locks
}

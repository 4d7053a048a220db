package images

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const (
	tarBlock = 512     // bytes of a plain header
	maxFiles = 2 << 30 // bytes of an archive of files, with its headers; orch deploy sends up to half as much content
)

// packFiles writes an archive as docker save does, of an image whose only layer has the files of a tar archive. It returns the
// ID of the image. It fails unless the files are those that name stands for, so nobody can replace what the tasks of others mount.
func packFiles(to io.WriterAt, name, arch string, files io.Reader) (id string, err error) {
	out, sum := io.NewOffsetWriter(to, tarBlock), sha256.New() // the header follows when the size is known
	got, err := copyFiles(io.MultiWriter(out, sum), files)
	if err != nil {
		return "", err
	}
	if got != name {
		return "", api.Errorf(api.Invalid, "the files hash to %s, expected %s", got, name).
			WithHint("if the files changed during the deploy, deploy again")
	}
	size, err := out.Seek(0, io.SeekCurrent)
	if err != nil {
		return "", err
	}
	if err := tar.NewWriter(io.NewOffsetWriter(to, 0)).WriteHeader(&tar.Header{Name: "layer.tar", Mode: 0o644, Size: size}); err != nil {
		return "", err
	}
	config, err := json.Marshal(map[string]any{
		"architecture": arch, "os": "linux", "created": time.Now().UTC(),
		"config": map[string]any{"Labels": map[string]string{api.LabelFiles: "1"}},
		"rootfs": map[string]any{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sum.Sum(nil))}},
	})
	if err != nil {
		return "", err
	}
	rest := tar.NewWriter(out) // the layer has filled its last block
	for _, f := range [][2]string{{"config.json", string(config)}, {"manifest.json", `[{"Config":"config.json","Layers":["layer.tar"]}]`}} {
		if err := rest.WriteHeader(&tar.Header{Name: f[0], Mode: 0o644, Size: int64(len(f[1]))}); err != nil {
			return "", err
		}
		if _, err := io.WriteString(rest, f[1]); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256(config)), rest.Close()
}

// copyFiles copies a tar archive of files, directories and symbolic links, without extended attributes. It returns the name of
// their image, which is a hash of the archive without times, and without the owners of what everybody can read.
func copyFiles(to io.Writer, files io.Reader) (name string, err error) {
	sum := sha256.New()
	in := tar.NewReader(files)
	out := tar.NewWriter(to)
	hashed := tar.NewWriter(sum)
	for size := int64(0); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return "", unreadable(err)
		}
		if h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeDir && h.Typeflag != tar.TypeSymlink || !filepath.IsLocal(h.Name) {
			return "", api.Errorf(api.Invalid, "%.200q must be a file, directory or symbolic link with a relative path", h.Name)
		}
		size += tarBlock + int64(len(h.Name)+len(h.Linkname)) + min(h.Size, maxFiles)
		if size > maxFiles {
			return "", api.Errorf(api.TooLarge, "the files exceed the limit of %s", api.Bytes(maxFiles))
		}
		plain := tar.Header{
			Typeflag: h.Typeflag, Name: h.Name, Linkname: h.Linkname, Size: h.Size, Mode: h.Mode, Uid: h.Uid, Gid: h.Gid,
			ModTime: h.ModTime,
		}
		if err := out.WriteHeader(&plain); err != nil {
			return "", unreadable(err)
		}
		plain.ModTime = time.Time{}
		if h.Mode&0o004 != 0 || h.Typeflag == tar.TypeSymlink {
			plain.Uid, plain.Gid = 0, 0
		}
		if err := hashed.WriteHeader(&plain); err != nil {
			return "", unreadable(err)
		}
		if _, err := io.Copy(io.MultiWriter(out, hashed), in); err != nil {
			return "", unreadable(err)
		}
	}
	if err := errors.Join(out.Close(), hashed.Close()); err != nil {
		return "", unreadable(err)
	}
	return api.FilesImage + hex.EncodeToString(sum.Sum(nil)[:10]), nil
}

// unreadable returns the error for an archive that cannot be copied, unless err tells the client why already.
func unreadable(err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e
	}
	return api.Errorf(api.BadRequest, "failed to copy the file archive: %.200s", err)
}

package docker_test

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// The mock registry listens on the loopback interface of each machine, where Docker needs no TLS.
const (
	mockRegistry  = "127.0.0.1:5000"
	registryImage = mockRegistry + "/site:1"
)

// moveToRegistry removes an image from m1, and serves it to all machines as registryImage.
func (r *faultRig) moveToRegistry(tag string) {
	saved, err := r.hosts[0].shell(r.b.Context(), "docker save "+tag).Output()
	must(r.b, err)
	r.run(r.hosts[0], "docker image rm "+tag)

	files := map[string][]byte{}
	archive := tar.NewReader(bytes.NewReader(saved))
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must(r.b, err)
		files[path.Base(header.Name)], err = io.ReadAll(archive)
		must(r.b, err)
	}

	var index struct {
		Manifests []struct{ MediaType, Digest string }
	}
	must(r.b, json.Unmarshal(files["index.json"], &index))
	manifest := index.Manifests[0]

	serve := func(w http.ResponseWriter, req *http.Request) {
		digest := path.Base(req.URL.Path)
		if strings.Contains(req.URL.Path, "/manifests/") {
			digest = manifest.Digest
			w.Header().Set("Content-Type", manifest.MediaType)
			w.Header().Set("Docker-Content-Digest", digest)
		}
		http.ServeContent(w, req, "", time.Time{}, bytes.NewReader(files[strings.TrimPrefix(digest, "sha256:")]))
	}
	r.registry = &http.Server{Handler: http.HandlerFunc(serve), ReadHeaderTimeout: time.Minute}
	r.b.Cleanup(func() { _ = r.registry.Close() })

	for _, h := range r.hosts {
		var listener net.Listener
		must(r.b, rig.InNamespace(h.namespace, func() (err error) {
			listener, err = net.Listen("tcp", mockRegistry)
			return err
		}))
		go func() { _ = r.registry.Serve(listener) }() // until the registry is closed
	}
}

// loseRegistry takes the registry down, and leaves the cluster half a minute to copy the site's image.
func loseRegistry(r *faultRig) {
	must(r.b, r.registry.Close())
	r.pause(30 * time.Second)
}

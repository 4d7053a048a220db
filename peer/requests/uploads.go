package requests

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// Every token can read the names of uploaded directories. So a deploy token proves that it has the files by uploading them, unless its
// projects have used them before. Dry runs are exempt, because a deploy makes them before it uploads.

// uploadMemory is how long a node remembers an upload. A deploy may build images and run migrations before it writes the job.
const uploadMemory = 24 * time.Hour

// uploads remembers when this node has received each directory.
type uploads struct {
	mu sync.Mutex
	at map[rpc.Upload]time.Time
}

func uploadBy(token api.Token, image string) rpc.Upload {
	return rpc.Upload{Image: image, Projects: strings.Join(token.Projects, ",")}
}

func (u *uploads) add(upload rpc.Upload) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.at, func(_ rpc.Upload, at time.Time) bool { return time.Since(at) > uploadMemory })
	u.at[upload] = time.Now()
}

func (u *uploads) has(upload rpc.Upload) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.at[upload].IsZero()
}

func (u *uploads) serve(_ context.Context, upload rpc.Upload) (rpc.UploadResponse, error) {
	return rpc.UploadResponse{Found: u.has(upload)}, nil
}

// mayUseImage reports whether the caller may run, mount or distribute the image. Only uploaded directories are restricted.
func (rq *Requests) mayUseImage(ctx context.Context, image string) bool {
	token := api.CallerOf(ctx)
	if token.Role == api.AdminRole || !strings.Contains("/"+image, "/"+api.FilesImage) { // also as docker.io/library/orch-files:HASH
		return true
	}

	upload := uploadBy(token, image)
	if rq.uploads.has(upload) || rq.state.View().Index.HasUsedImage(token, image) {
		return true
	}

	// The client may have uploaded to another node.
	found := func(resp rpc.UploadResponse) []bool { return []bool{resp.Found} }
	return slices.Contains(rq.state.ListFromAll(ctx, rpc.FindUpload, upload, found), true)
}

// checkUploads returns a Forbidden error if the job runs or mounts an uploaded directory that the caller may not use.
func (rq *Requests) checkUploads(ctx context.Context, spec api.Job) error {
	for _, image := range spec.Images() {
		if rq.mayUseImage(ctx, image) {
			continue
		}
		if err := rq.Ready(ctx); err != nil {
			return err
		}
		return api.Errorf(api.Forbidden, "job %s cannot use %s: token %s has not uploaded these files, and its projects do not use them",
			spec.Name, image, api.CallerOf(ctx).Name).WithHint("to upload the directory, run: orch deploy")
	}
	return nil
}

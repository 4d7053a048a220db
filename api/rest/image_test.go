package rest_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// A loader counts the bytes of the images that it is sent.
type loader struct {
	*fake
	sizes chan int64
}

func (l loader) LoadImage(_ context.Context, _ api.ImageLoad, archive io.Reader) error {
	n, err := io.Copy(io.Discard, archive)
	l.sizes <- n
	return err
}

func TestLoadImage(t *testing.T) {
	const size = 3 << 20 // more than other bodies can have
	l := loader{newFake(), make(chan int64, 1)}
	srv := serve(t, l, withTokens)
	files, id := api.FilesImage+strings.Repeat("0", 20), "sha256:"+strings.Repeat("0", 64)
	for _, tt := range []struct {
		token string
		load  api.ImageLoad
		want  api.Code
	}{
		{"ADMIN", api.ImageLoad{Image: "app:1", ID: id}, ""},
		{"ADMIN", api.ImageLoad{Image: "app:1"}, api.Invalid},
		{"ADMIN", api.ImageLoad{ID: id}, api.Invalid},
		{"SHOP", api.ImageLoad{Image: files}, ""},
		{"SHOP", api.ImageLoad{Image: files, ID: id}, api.Invalid},
		{"SHOP", api.ImageLoad{Image: "app:1", ID: id}, api.Forbidden},
		{"SHOP", api.ImageLoad{Image: api.FilesImage + "5000/app:1", ID: id}, api.Forbidden},
		{"READ", api.ImageLoad{Image: files}, api.Forbidden},
	} {
		c := dial(t, api.TokenPrefix+tt.token, srv.URL)
		err := c.LoadImage(t.Context(), tt.load, strings.NewReader(strings.Repeat("x", size)))
		switch {
		case tt.want == "" && err == nil:
			equal(t, "bytes that arrive", <-l.sizes, int64(size))
		case tt.want == "" || api.CodeOf(err) != tt.want:
			t.Errorf("%s sends %+v: got %v, want the code %q", tt.token, tt.load, err, tt.want)
		}
	}
	status, _ := askWith(t, srv.URL, "POST", "/v1/images/load?image="+files, "{}", api.TokenPrefix+"ADMIN")
	equal(t, "the status for a body of another type", status, 415)
	status, _ = askWith(t, srv.URL, "POST", "/v1/images/push", `{"image":"app:1"}`, api.TokenPrefix+"SHOP")
	equal(t, "the status for a deployer who pushes an image", status, 403)
}

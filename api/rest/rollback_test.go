package rest_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// serveRollbacks serves two projects to tokens alone, and runs do in place of orch rollback.
func serveRollbacks(t *testing.T, removed *atomic.Bool, do func(context.Context, rest.Rollback, *rest.Client) int) (url string) {
	t.Helper()
	return serve(t, projects(), func(cfg *rest.Config) {
		cfg.Token = "s3cret"
		cfg.Tokens = func(value string) (api.Token, bool) {
			token, ok := tokens[value]
			return token, ok && !removed.Load()
		}
		cfg.RollBack = func(ctx context.Context, r rest.Rollback) int {
			c, err := rest.NewClientWithDialers([]string{"inside"}, "", map[string]rest.DialFunc{"inside": r.Dial})
			if err != nil {
				t.Error(err)
				return 1
			}
			defer c.Close()
			return do(ctx, r, c)
		}
	}).URL
}

func TestRollbackPassesOnArgumentsAndOutput(t *testing.T) {
	url := serveRollbacks(t, new(atomic.Bool), func(_ context.Context, r rest.Rollback, _ *rest.Client) int {
		fmt.Fprintf(r.Stderr, "%q %q %q %d %v %t", r.Job, r.Version, r.Project, r.Release, r.WithImage, r.DryRun)
		return 6
	})
	for _, c := range []struct{ path, body, want string }{
		{"/v1/jobs/shop-web/rollback", "", `"shop-web" "" "" 0 [] false`},
		{"/v1/jobs/shop-web/rollback?dry_run=true", `{"version":"3"}`, `"shop-web" "3" "" 0 [] true`},
		{"/v1/projects/shop/rollback", `{"release":12,"with_image":["db"]}`, `"" "" "shop" 12 [db] false`},
	} {
		res, body := ask(t, request(t, "POST", url+c.path, c.body, "Authorization", "Bearer s3cret"))
		equal(t, c.path, body, c.want)
		equal(t, "its exit code", res.Trailer.Get("Orch-Exit-Code"), "6")
		equal(t, "buffering by nginx", res.Header.Get("X-Accel-Buffering"), "no")
	}
}

func TestRollbackPassesOnItsKey(t *testing.T) {
	url := serveRollbacks(t, new(atomic.Bool), func(_ context.Context, r rest.Rollback, _ *rest.Client) int {
		fmt.Fprint(r.Stdout, r.Key)
		return 0
	})
	_, got := ask(t, request(t, "POST", url+"/v1/jobs/shop-web/rollback", "", "Authorization", "Bearer s3cret", "Idempotency-Key", "k1"))
	equal(t, "key", got, "k1")
}

func TestRollbackHasTheRightsOfItsCaller(t *testing.T) {
	var removed atomic.Bool
	url := serveRollbacks(t, &removed, func(ctx context.Context, r rest.Rollback, c *rest.Client) int {
		for _, job := range []string{"shop-web", "blog-web"} {
			_, err := c.Stop(ctx, job, api.WriteOptions{})
			fmt.Fprintf(r.Stdout, "%t ", err == nil)
		}
		removed.Store(true)
		_, err := c.Jobs(ctx)
		fmt.Fprint(r.Stdout, api.CodeOf(err))
		return 0
	})
	_, got := askWith(t, url, "POST", "/v1/projects/shop/rollback", "", api.TokenPrefix+"SHOP")
	equal(t, "stopping its own job, stopping another, and reading after the token is removed", got, "true false unauthorized")
}

func TestRollbackOutlastsItsClient(t *testing.T) {
	gone, result := make(chan struct{}), make(chan error, 1)
	url := serveRollbacks(t, new(atomic.Bool), func(ctx context.Context, r rest.Rollback, c *rest.Client) int {
		fmt.Fprintln(r.Stderr, "begun")
		<-gone
		_, err := io.WriteString(r.Stderr, strings.Repeat("more than buffers hold\n", 1<<19))
		if err == nil {
			_, err = c.Stop(ctx, "shop-web", api.WriteOptions{})
		}
		result <- err
		return 0
	})
	res, err := http.DefaultClient.Do(request(t, "POST", url+"/v1/projects/shop/rollback", "", "Authorization", "Bearer s3cret"))
	testkit.Must(t, err)
	testkit.Must(t, res.Body.Close())
	close(gone)
	testkit.Must(t, <-result)
}

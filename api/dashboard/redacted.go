package dashboard

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/internal/redact"
)

type readerKey struct{}

// withReader returns a context in which results are redacted for its caller.
func (p *Page) withReader(ctx context.Context) context.Context {
	reader := redact.NewReader(context.WithoutCancel(ctx), p.service, api.CallerOf(ctx), p.HashKey) // others may wait for the same part
	reader.KeepValues = true                                                                        // see [beyond]
	return context.WithValue(ctx, readerKey{}, reader)
}

// readerOf returns who gets the page. Unlike the viewer, it stays the same for a saved report.
func readerOf(ctx context.Context) *redact.Reader { return ctx.Value(readerKey{}).(*redact.Reader) }

// redacted returns a result of the service as the reader of the page may see it. Apply it exactly once, or hashes no longer match.
func redacted[T any](ctx context.Context, result T) T { return readerOf(ctx).Apply(result) }

// fetch calls a method of the service, and redacts the result.
func fetch[In, Out any](ctx context.Context, method func(context.Context, In) (Out, error), in In) (Out, error) {
	out, err := method(ctx, in)
	return redacted(ctx, out), err
}

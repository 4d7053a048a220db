package rest

import (
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// checkAccept rejects a request whose Accept header allows none of the given media types. Errors are always sent as problem details,
// regardless of Accept.
func checkAccept(r *http.Request, types []string) error {
	accept := strings.Join(r.Header.Values("Accept"), ",")
	if strings.TrimSpace(accept) == "" {
		return nil
	}
	for _, media := range types {
		if accepts(accept, media) {
			return nil
		}
	}
	return api.Errorf(api.NotAcceptable, "the Accept header is %.80q, but the response is %s", accept, strings.Join(types, " or ")).
		WithHint("omit the header, or send Accept: */*")
}

// accepts reports whether a list of media ranges allows a media type. The most specific match wins. Malformed ranges are ignored.
func accepts(list, media string) bool {
	media, _, _ = strings.Cut(media, ";")
	kind, _, _ := strings.Cut(media, "/")
	best, ok := 0, false
	for one := range strings.SplitSeq(list, ",") {
		says, params, err := mime.ParseMediaType(one)
		rank := map[string]int{"*/*": 1, kind + "/*": 2, media: 3}[says]
		if err != nil || rank < best || rank == 0 {
			continue
		}
		q, err := strconv.ParseFloat(params["q"], 64)
		best, ok = rank, err != nil || q > 0 // q is 1 if it is missing
	}
	return ok
}

// acceptsByName reports whether the Accept header lists media explicitly. Wildcards do not count.
func acceptsByName(r *http.Request, media string) bool {
	for one := range strings.SplitSeq(strings.Join(r.Header.Values("Accept"), ","), ",") {
		if says, _, err := mime.ParseMediaType(one); err == nil && says == media {
			return true
		}
	}
	return false
}

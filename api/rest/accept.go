package rest

import (
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// checkAccept refuses a request whose header Accept allows none of the media types that the response
// can have. Errors are always sent as problems, even if Accept does not allow that.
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

// accepts reports whether a list of media ranges allows a media type. The most specific range that
// matches decides. Ranges that cannot be read are ignored.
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

// acceptsByName reports whether the header Accept names a media type, and not only a range that it is in.
func acceptsByName(r *http.Request, media string) bool {
	for one := range strings.SplitSeq(strings.Join(r.Header.Values("Accept"), ","), ",") {
		if says, _, err := mime.ParseMediaType(one); err == nil && says == media {
			return true
		}
	}
	return false
}

// Package oci reads the two descriptions of an image that a Docker engine gives: the archive of docker save, and the output of docker
// image inspect. Nodes and the command line use it to compare images across engines, and to send only the layers that an engine lacks.
//
// Docker 25 and later write archives in the OCI layout, and earlier versions in Docker's own. Both have a manifest.json, which lists the
// files of the configuration and of the layers.
package oci

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
)

const (
	blockSize   = 512     // of a tar archive
	maxDocument = 4 << 20 // the largest file of an archive that is read into memory; only layers are larger
)

// Files of an archive.
const (
	manifestFile = "manifest.json"
	indexFile    = "index.json"
	layoutFile   = "oci-layout"
	omittedFile  = "omitted.json" // added by [Archive.WithoutLayers]: the size of each file that it left out. Engines ignore it
)

// An Archive is the table of contents of a file that docker save has written.
type Archive struct {
	file      io.ReaderAt
	entries   []entry
	documents map[string][]byte // the JSON files, by name
	links     map[string]string // the target of each symbolic link; Docker 20.10 links a layer that occurs twice
	sizes     map[string]int64  // of the regular files
	omitted   map[string]int64  // the content of omittedFile
	images    []savedImage
}

// An entry is the place of a file in the archive, including its header and padding.
type entry struct {
	name       string
	start, end int64
}

// A savedImage is an element of manifest.json.
type savedImage struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// ReadArchive reads the table of contents of an archive. The Archive keeps using file.
func ReadArchive(file io.ReaderAt, size int64) (*Archive, error) {
	a := &Archive{file: file, documents: map[string][]byte{}, links: map[string]string{}, sizes: map[string]int64{}}
	position := io.NewSectionReader(file, 0, size)
	in := tar.NewReader(position)
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}

		dataStart, _ := position.Seek(0, io.SeekCurrent) // a SectionReader always knows its position
		if err := a.add(header, dataStart, in); err != nil {
			return nil, err
		}
	}

	if err := json.Unmarshal(a.documents[manifestFile], &a.images); err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", manifestFile, err)
	}
	if list, ok := a.documents[omittedFile]; ok {
		if err := json.Unmarshal(list, &a.omitted); err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", omittedFile, err)
		}
	}
	return a, nil
}

// add records the next entry of the archive.
func (a *Archive) add(header *tar.Header, dataStart int64, content io.Reader) error {
	name := path.Clean(header.Name)
	blocks := (header.Size + blockSize - 1) / blockSize
	a.entries = append(a.entries, entry{name: name, start: a.end(), end: dataStart + blocks*blockSize})

	if header.Typeflag == tar.TypeSymlink {
		a.links[name] = path.Join(path.Dir(name), header.Linkname)
	}
	if header.Typeflag != tar.TypeReg {
		return nil
	}

	a.sizes[name] = header.Size
	if header.Size > maxDocument {
		return nil
	}
	data, err := io.ReadAll(content)
	if json.Valid(data) {
		a.documents[name] = data
	}
	return err
}

// end returns the offset after the last entry, where the end-of-archive marker begins.
func (a *Archive) end() int64 {
	if len(a.entries) == 0 {
		return 0
	}
	return a.entries[len(a.entries)-1].end
}

// layerFiles returns the file of each layer of the first image, from the bottom up.
func (a *Archive) layerFiles() (names []string) {
	if len(a.images) == 0 {
		return nil
	}

	for _, name := range a.images[0].Layers {
		name = path.Clean(name)
		if target, ok := a.links[name]; ok {
			name = target
		}
		names = append(names, name)
	}
	return names
}

// layerSize returns the size of a layer's file. The second result is false if the file is missing, and was not left out on purpose.
func (a *Archive) layerSize(name string) (int64, bool) {
	if size, ok := a.sizes[name]; ok {
		return size, true
	}
	size, ok := a.omitted[name]
	return size, ok
}

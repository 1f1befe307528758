package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
)

// registry serves the images of a folder for pulling, under any host name: blobs/DIGEST, and REPOSITORY/manifests/TAG.
func registry(args []string) error {
	if len(args) != 2 && len(args) != 3 {
		return errors.New("usage: registry FOLDER ADDRESS:PORT [USER:PASSWORD]")
	}
	folder := args[0]
	http.HandleFunc("GET /v2/{path...}", func(answer http.ResponseWriter, request *http.Request) {
		if user, password, _ := request.BasicAuth(); len(args) == 3 && user+":"+password != args[2] {
			answer.Header().Set("WWW-Authenticate", `Basic realm="lab"`)
			answer.WriteHeader(http.StatusUnauthorized)
			return
		}
		path := request.PathValue("path")
		if path == "" {
			return
		}
		file := filepath.Join(folder, path)
		// A registry knows a digest only below a repository that it has.
		_, missing := os.Stat(filepath.Dir(filepath.Dir(file)))
		if name := filepath.Base(path); strings.HasPrefix(name, "sha256:") && missing == nil {
			file = filepath.Join(folder, "blobs", name)
		}
		if manifest, err := readManifest(path, file); err == nil {
			answer.Header().Set("Content-Type", "application/vnd.oci.image.manifest.v1+json")
			answer.Header().Set("Docker-Content-Digest", fmt.Sprintf("sha256:%x", sha256.Sum256(manifest)))
		}
		http.ServeFile(answer, request, file)
	})
	return http.ListenAndServe(args[1], nil)
}

func readManifest(path, file string) ([]byte, error) {
	if !strings.Contains(path, "/manifests/") {
		return nil, errors.New("not a manifest")
	}
	return os.ReadFile(file)
}

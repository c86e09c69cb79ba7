package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
)

// folderOf returns the path in a file URL. On Windows, a slash precedes the drive: file:///C:/tier.
func folderOf(u *url.URL) string {
	if rest := strings.TrimPrefix(u.Path, "/"); filepath.VolumeName(rest) != "" {
		return filepath.Clean(rest)
	}
	return filepath.Clean(u.Path)
}

func parseRemoteURL(text string) (r Store, err error) {
	u, err := url.Parse(text)
	switch {
	case err == nil && u.User != nil:
		return r, errors.New("must not hold credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, " +
			"or add credentials.file=PATH")
	case err != nil, strings.Contains(text, "#"), u.Scheme != "file" && (u.Scheme != "s3" || u.Host == ""):
		return r, errors.New("must be file:///FOLDER or s3://BUCKET/PREFIX?region=REGION, without quotes or a comment")
	case u.Scheme == "file" && (u.Host != "" || !filepath.IsAbs(folderOf(u)) || u.RawQuery != ""):
		return r, errors.New("needs three slashes, an absolute path and no options, as in file:///mnt/tier")
	case u.Scheme == "file":
		return Store{Dir: folderOf(u)}, nil
	}
	r.Bucket = u.Host
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		r.Prefix = prefix + "/"
	}
	options := map[string]*string{
		"endpoint": &r.Endpoint, "region": &r.Region, "path.style": &r.PathStyle, "ca.file": &r.CAFile,
		"storage.class": &r.StorageClass, "sse": &r.Encryption, "sse.kms.key.id": &r.KMSKeyID,
		"credentials": &r.Credentials, "credentials.file": &r.CredentialsFile,
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return r, errors.New("has options that are not NAME=VALUE joined by &")
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if options[name] == nil {
			return r, fmt.Errorf("has the unknown option %.24q; allowed: %s", name,
				strings.Join(slices.Sorted(maps.Keys(options)), ", "))
		}
		if len(query[name]) > 1 || query.Get(name) == "" {
			return r, fmt.Errorf("needs exactly one value for the option %s", name)
		}
		*options[name] = query.Get(name)
	}
	return r, nil
}

func checkStore(r Store, s *Server) error {
	if r.Dir != "" {
		for _, other := range append([]string{s.Archive.Dir, s.MetadataLogDir}, s.LogDirs...) {
			if other != "" && (isWithin(r.Dir, other) || isWithin(other, r.Dir)) {
				return fmt.Errorf("%s overlaps %s, which the broker uses for other data; choose a folder outside it",
					r.Dir, other)
			}
		}
		return nil
	}
	switch {
	case strings.Contains(r.Bucket, ":"):
		return errors.New("the bucket's name comes after s3://, and the server goes into ?endpoint=https://HOST:PORT")
	case !fs.ValidPath(r.Prefix+"key") || len(r.Prefix) > 512:
		return errors.New("the prefix must have at most 512 bytes, and no part of it may be empty, . or ..; correct it")
	case r.Endpoint == "" && r.Region == "":
		return errors.New("needs ?region=REGION for AWS, or ?endpoint=https://HOST for another server")
	case r.Endpoint != "" && !isEndpoint(r.Endpoint):
		return errors.New("the endpoint must be https://HOST[:PORT] or http://HOST[:PORT], without a path or credentials")
	case r.CAFile != "" && strings.HasPrefix(strings.ToLower(r.Endpoint), "http:"):
		return errors.New("ca.file needs an endpoint with https://")
	case !(oneOf{"", "true", "false"}).has(r.PathStyle):
		return errors.New("path.style must be true or false")
	case !(oneOf{"", "AES256", "aws:kms"}).has(r.Encryption), r.KMSKeyID != "" && r.Encryption != "aws:kms":
		return errors.New("sse must be AES256 or aws:kms, and sse.kms.key.id needs sse=aws:kms")
	case (oneOf{"GLACIER", "DEEP_ARCHIVE"}).has(strings.ToUpper(r.StorageClass)):
		return fmt.Errorf("consumers cannot read the storage class %s; use GLACIER_IR or a warmer one", r.StorageClass)
	case !(oneOf{"", "environment", "instance"}).has(r.Credentials):
		return errors.New("credentials must be environment or instance; for a file, use credentials.file=PATH")
	case r.Credentials != "" && r.CredentialsFile != "", r.AccessKeyID != "" && r.Credentials+r.CredentialsFile != "":
		return errors.New("there is more than one source of credentials; keep one")
	}
	return nil
}

func isEndpoint(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" &&
		strings.EqualFold(strings.TrimSuffix(text, "/"), u.Scheme+"://"+u.Host)
}

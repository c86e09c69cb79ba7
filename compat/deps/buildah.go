package deps

import (
	"context"

	"gregor/compat/internal/debian"
)

// Buildah installs buildah and ip by apt-get when they are missing. It returns a folder with Debian's BusyBox, bash and
// make, from which base images can be made without a registry.
func Buildah(ctx context.Context) (string, error) {
	if _, err := system(ctx, "buildah", "buildah"); err != nil {
		return "", err
	}
	if _, err := system(ctx, "iproute2", "ip"); err != nil {
		return "", err
	}
	return debian.Unpack(ctx, "base-images", "apt-get download -q busybox-static bash-static make libc6")
}

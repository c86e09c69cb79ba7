package main

import (
	"fmt"
	"io"
	"os"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: cached-disk IMAGE MOUNTPOINT")
		os.Exit(2)
	}
	if err := serve(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "cached-disk:", err)
		os.Exit(1)
	}
}

func serve(path, mountPoint string) error {
	image, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	info, err := image.Stat()
	if err != nil {
		return err
	}
	top := &root{disk: &disk{image: image, size: info.Size(), cache: make(map[int64]*page)}}
	options := fuse.MountOptions{DirectMountStrict: true, MaxWrite: 1 << 20, Name: "cached-disk"}
	if _, err := fs.Mount(mountPoint, top, &fs.Options{MountOptions: options}); err != nil {
		return fmt.Errorf("mounting %s: %w", mountPoint, err)
	}
	fmt.Println("ready")
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

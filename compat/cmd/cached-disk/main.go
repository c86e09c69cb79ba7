package main

import (
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

func main() {
	slow := flag.Bool("slow", false, "delay each flush, and store half of the writes before it")
	if flag.Parse(); flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: cached-disk [-slow] IMAGE MOUNTPOINT")
		os.Exit(2)
	}
	if err := serve(flag.Arg(0), flag.Arg(1), *slow); err != nil {
		fmt.Fprintln(os.Stderr, "cached-disk:", err)
		os.Exit(1)
	}
}

func serve(path, mountPoint string, slow bool) error {
	image, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	info, err := image.Stat()
	if err != nil {
		return err
	}
	top := &root{disk: &disk{image: image, size: info.Size(), slow: slow, cache: make(map[int64]*page)}}
	options := fuse.MountOptions{DirectMountStrict: true, MaxWrite: 1 << 20, Name: "cached-disk"}
	if _, err := fs.Mount(mountPoint, top, &fs.Options{MountOptions: options}); err != nil {
		return fmt.Errorf("mounting %s: %w", mountPoint, err)
	}
	fmt.Println("ready")
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

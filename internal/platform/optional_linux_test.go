package platform_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"path/filepath"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/chronik/chronik/internal/platform/sendfile"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// refuseOptionalCalls has the kernel answer the calls that only save time with an error. The filter is that of the test's thread, which
// ends with the test.
func refuseOptionalCalls(t *testing.T, errno unix.Errno) {
	runtime.LockOSThread()
	filter := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // loads the call's number
	for _, call := range []uint32{
		unix.SYS_FALLOCATE, unix.SYS_SYNCFS, unix.SYS_PREADV2, unix.SYS_CACHESTAT, unix.SYS_STATX, unix.SYS_SENDFILE, unix.SYS_SENDMSG,
	} {
		filter = append(filter, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: call, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(errno)})
	}
	filter = append(filter, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	require.NoError(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	if _, _, failed := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); failed != 0 {
		t.Skipf("no seccomp filter: %v", failed)
	}
}

func connection(t *testing.T) (to, from net.Conn) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	to, err = net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	from, err = listener.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, errors.Join(to.Close(), from.Close())) })
	return to, from
}

func TestFilesAreWrittenReadAndSentWhateverOptionalCallsAnswer(t *testing.T) {
	for _, errno := range []unix.Errno{unix.EPERM, unix.ENOSYS, unix.EINVAL, unix.EOPNOTSUPP, unix.EIO, unix.ENOMEM, unix.EINTR} {
		t.Run(unix.ErrnoName(errno), func(t *testing.T) {
			dir, data := t.TempDir(), bytes.Repeat([]byte("0123456789"), 100)
			to, from := connection(t)
			refuseOptionalCalls(t, errno)
			if _, err := vfs.OS().Volume(dir); !errors.Is(err, errors.ErrUnsupported) {
				t.Errorf("the volume: %v", err)
			}
			f, err := vfs.OS().Create(filepath.Join(dir, "f"))
			require.NoError(t, err)
			defer f.Close()
			if err := f.Preallocate(0, 1<<20); !errors.Is(err, errno) {
				t.Errorf("reserving space: %v", err)
			}
			f.Uncached() // the kernel refuses the write below, which is not of whole blocks
			_, err = f.WriteAt(data, 0)
			require.NoError(t, err)
			got := make([]byte, len(data))
			if size, err := f.SizeAt(filepath.Join(dir, "f")); err != nil || size != 1000 || f.ReadCached(got, 0) != 1000 || !bytes.Equal(got, data) {
				t.Errorf("the file has %d bytes, %q, %v", size, got, err)
			}

			file, _ := vfs.OSFile(f)
			_, err = sendfile.SendBefore(sendfile.Socket(to), [][]byte{data[:3], data[3:7]})
			require.NoError(t, err)
			_, err = sendfile.Send(sendfile.Socket(to), file, 7, len(data)-7)
			require.NoError(t, err)
			clear(got)
			if _, err := io.ReadFull(from, got); err != nil || !bytes.Equal(got, data) {
				t.Errorf("received %q, %v", got, err)
			}
			if _, err := sendfile.Send(sendfile.Socket(to), file, 1000, 1); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("beyond the end: %v", err)
			}
		})
	}
}

package sendfile

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Socket returns the raw socket of a plain TCP connection, and nil for any other, such as TLS, which has to encrypt
// the bytes.
func Socket(nc net.Conn) syscall.RawConn {
	tcp, ok := nc.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil // closed; whoever reads from it says so
	}
	return raw
}

// Send sends up to n bytes of a file, and blocks until some are sent or the write deadline passes. If the file has
// become shorter, it returns io.ErrUnexpectedEOF.
func Send(to syscall.RawConn, f *os.File, off int64, n int) (sent int64, err error) {
	from := int(f.Fd())
	return writeRaw(to, "sendfile", func(fd int) (int, error) {
		m, err := unix.Sendfile(fd, from, &off, n)
		if mayBeRefused(err) {
			m, err = copyOnce(fd, from, off, n)
		}
		if m == 0 && err == nil {
			err = io.ErrUnexpectedEOF
		}
		return m, err
	})
}

// PiecesMax is how many pieces one call takes (UIO_MAXIOV).
const PiecesMax = 1024

// SendBefore sends up to PiecesMax buffers with MSG_MORE, because a file range follows at once. Otherwise the
// receiver would be woken for the buffers alone.
func SendBefore(to syscall.RawConn, pieces [][]byte) (sent int64, err error) {
	pieces = pieces[:min(len(pieces), PiecesMax)]
	return writeRaw(to, "sendmsg", func(fd int) (int, error) {
		n, err := unix.SendmsgBuffers(fd, pieces, nil, nil, unix.MSG_MORE|unix.MSG_NOSIGNAL)
		if mayBeRefused(err) {
			return unix.Writev(fd, pieces)
		}
		return n, err
	})
}

// mayBeRefused reports whether to send in the plain way instead. sendfile and sendmsg only save time, and a seccomp filter or a file system
// may answer them with any error. If the connection or the file is at fault, the plain calls fail too.
func mayBeRefused(err error) bool { return err != nil && !errors.Is(err, unix.EAGAIN) }

// copyOnce is sendfile by a read and a write.
func copyOnce(to, from int, off int64, n int) (int, error) {
	const copyBytesMax = 64 << 10
	buf := make([]byte, min(n, copyBytesMax))
	n, err := unix.Pread(from, buf, off)
	if err != nil {
		return 0, err
	}
	return unix.Write(to, buf[:n])
}

// writeRaw calls send until it has sent something, or failed.
func writeRaw(to syscall.RawConn, call string, send func(fd int) (int, error)) (int64, error) {
	var n int
	var failed error
	err := to.Write(func(fd uintptr) bool {
		for {
			n, failed = send(int(fd))
			if !errors.Is(failed, unix.EINTR) {
				return !errors.Is(failed, unix.EAGAIN)
			}
		}
	})
	if err == nil && failed != nil {
		err = os.NewSyscallError(call, failed)
	}
	return int64(max(n, 0)), err
}

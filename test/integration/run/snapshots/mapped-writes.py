# Changes one byte through a short-lived mapping for each line of standard input, and then says so.
import mmap, os, sys

kept = {}

def write(fd, offset, value):
    with mmap.mmap(fd, 0) as mapping:
        # On tmpfs, a page that was read first is written without a new timestamp.
        mapping[offset] = mapping[offset] ^ value

def write_and_close(path, offset, value):
    fd = os.open(path, os.O_RDWR)
    write(fd, offset, value)
    os.close(fd)

for line in sys.stdin:
    how, path, offset, value = line.split()
    offset, value = int(offset), int(value)
    if how == 'close':
        write_and_close(path, offset, value)
    elif how == 'child':
        if os.fork() == 0:
            write(os.open(path, os.O_RDWR), offset, value)
            os._exit(0)
        os.wait()
    elif how == 'rename':
        fd = os.open(path, os.O_RDWR)
        os.rename(path, path + '.tmp')
        write(fd, offset, value)
        os.close(fd)
        os.rename(path + '.tmp', path)
    else:
        if path not in kept:
            kept[path] = os.open(path, os.O_RDWR)
        write(kept[path], offset, value)
        if how == 'release':
            os.close(kept.pop(path))
    print('done', flush=True)

"""A busy program on stock SQLite, and the check of what a crash of it may leave.

bank.py write DIRECTORY JOURNAL_MODE SEED
bank.py check DIRECTORY SCRATCH [DATABASE_TO_KEEP_OPEN]
"""

import json, os, random, select, shutil, sqlite3, sys, zlib


def write(mode, seed):
    random.seed(seed)
    # Earlier versions can leave WAL frames without checksums after a rollback to a savepoint, so
    # that any crash loses commits: https://sqlite.org/forum/forumpost/b490f726db
    has_safe_savepoints = mode != 'wal' or sqlite3.sqlite_version_info >= (3, 50, 2)

    def connect():
        db = sqlite3.connect('db', isolation_level=None, timeout=60)
        # The small cache spills in the middle of transactions.
        db.executescript(f'''pragma synchronous = off; pragma journal_mode = {mode};
            pragma cache_size = 5; pragma wal_autocheckpoint = {random.choice([20, 100])};
            pragma journal_size_limit = {random.choice([-1, -1, 50000])}''')
        return db

    def note(name, number):
        with open(os.open(name, os.O_WRONLY | os.O_CREAT, 0o644), 'w') as file:
            file.write(f'{number:10}')

    def change():
        for _ in range(random.choice([1, 1, 2, 25])):
            data = random.randbytes(random.choice([10, 500, 6000]))
            db.execute('replace into item values (?, ?, ?)', (random.randrange(30), zlib.crc32(data), data))

    db = connect()
    db.executescript('''create table if not exists item (id integer primary key, crc, data);
        create index if not exists by_crc on item (crc);
        create table if not exists total as select 0 as commits, 0 as crc''')
    (commits,) = db.execute('select commits from total').fetchone()
    note('begun', commits)
    note('acknowledged', commits)
    print('ready', flush=True)
    # The end of the input means that the test has ended.
    while not select.select([sys.stdin], [], [], random.choice([0, 0, 0, 0.002]))[0]:
        note('begun', commits + 1)
        db.execute('begin immediate')
        change()
        if random.random() < 0.2 and has_safe_savepoints:
            db.execute('savepoint part')
            change()
            db.execute('rollback to part')
        db.execute('update total set commits = commits + 1, crc = (select sum(crc) from item)')
        if random.random() < 0.2:
            db.execute('rollback')
        else:
            db.execute('commit')
            commits += 1
            note('acknowledged', commits)
        places = ['left/moving', 'right/moving']
        os.rename(*(places if os.path.exists(places[0]) else reversed(places)))
        draw = random.random()
        if draw < 0.02:
            db.execute('vacuum')
        elif draw < 0.06:
            db.execute(f'pragma wal_checkpoint({random.choice(["passive", "restart", "truncate"])})').fetchall()
        elif draw < 0.08:
            db.close()
            db = connect()


def check(scratch, live=None):
    if live:
        # With this connection, the WAL index outlives a killed writer.
        kept = sqlite3.connect(live, timeout=60)
        kept.execute('select * from total').fetchall()
    print('ready', flush=True)
    for _ in sys.stdin:
        # The recovery changes the files, so it gets a copy.
        shutil.rmtree(scratch)
        shutil.copytree('.', scratch)
        db = sqlite3.connect(f'{scratch}/db')
        db.execute('pragma synchronous = off')
        (integrity,) = db.execute('pragma integrity_check').fetchone()
        commits, crc = db.execute('select * from total').fetchone()
        balance = crc - sum(zlib.crc32(data) for (data,) in db.execute('select data from item'))
        db.close()
        print(json.dumps({'integrity': integrity, 'balance': balance, 'commits': commits}), flush=True)


os.chdir(sys.argv[2])
{'write': write, 'check': check}[sys.argv[1]](*sys.argv[3:])

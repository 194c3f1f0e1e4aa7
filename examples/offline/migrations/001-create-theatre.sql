create table seat (name text primary key) strict;

create table wallet (
  owner text primary key,
  balance integer not null check (balance >= 0)
) strict;

create table booking (
  id text primary key,
  seat text not null unique references seat,
  owner text not null references wallet,
  confirmed integer not null
) strict;

insert into seat
select row.value || number.value
from json_each('["A", "B", "C", "D"]') as row, json_each('[1, 2, 3, 4, 5, 6, 7, 8]') as number;

insert into wallet values ('Ann', 100), ('Bob', 100), ('Cleo', 20), ('Dev', 40);

insert into booking values
  ('5b0e7c1e-0d0c-4a51-9a53-3f1c2b6f7a01', 'A4', 'Cleo', 1),
  ('5b0e7c1e-0d0c-4a51-9a53-3f1c2b6f7a02', 'A5', 'Cleo', 1),
  ('5b0e7c1e-0d0c-4a51-9a53-3f1c2b6f7a03', 'C2', 'Dev', 1),
  ('5b0e7c1e-0d0c-4a51-9a53-3f1c2b6f7a04', 'D7', 'Dev', 1);

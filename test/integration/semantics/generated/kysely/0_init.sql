create table "comment" ("id" integer primary key autoincrement, "post_id" integer not null references "post" ("id") on delete cascade, "author_id" integer references "user" ("id") on delete set null);
create table "post" ("id" integer primary key autoincrement, "user_id" integer not null references "user" ("id") on delete cascade, "title" text);
create table "user" ("id" integer primary key autoincrement, "name" text unique);

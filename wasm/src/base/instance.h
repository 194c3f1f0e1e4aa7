/* Each thread has its own instance of the module, with its own variables. The threads of the native tests share one program. */
#ifndef QL_INSTANCE_H
#define QL_INSTANCE_H

#ifdef QL_TEST
#define QL_PER_INSTANCE _Thread_local
#else
#define QL_PER_INSTANCE
#endif

#endif

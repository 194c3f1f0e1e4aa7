/* Assertions stay enabled in the shipped module: a corrupt page store must trap instead of serving
** data. */
#ifndef QL_CHECK_H
#define QL_CHECK_H

#define QL_ASSERT(condition)           \
  do {                                 \
    if (!(condition)) __builtin_trap(); \
  } while (0)

#endif
